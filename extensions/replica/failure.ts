import { tap, throwError, type Observable } from 'rxjs'

/**
 * A node whose failure nobody observes ends the process. The rules always observe it, and would hide that. So this
 * reports the failure as unhandled, unless a stream with the returned operator delivers it.
 */
export function reportingFailure(
  end$: Observable<never>,
): <T>(source: Observable<T>) => Observable<T> {
  let isDelivered = false
  const report = (cause: unknown): void => {
    if (!isDelivered) throwError(() => cause).subscribe()
  }
  end$.subscribe({ error: (cause: unknown) => queueMicrotask(() => report(cause)) })
  return (source) => source.pipe(tap({ error: () => (isDelivered = true) }))
}
