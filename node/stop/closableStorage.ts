import { Observable, ReplaySubject, takeUntil } from 'rxjs'
import type { Storage } from '../../lib/types/adapterTypes.ts'

/** A storage that can outlast its node, to finish its writes and close in order. */
export interface ClosableStorage {
  readonly storage: Storage
  /** Keeps the storage open when the node unsubscribes. Returns what closes it, and completes when it is closed. */
  readonly detach: () => Observable<never>
}

export function closableStorage(inner: Storage): ClosableStorage {
  const closing$ = new ReplaySubject<void>(1)
  let isDetached = false
  let close$ = new Observable<never>((subscriber) => subscriber.complete())
  const storage: Storage = (requests) =>
    new Observable((subscriber) => {
      const open = inner(requests.pipe(takeUntil(closing$))).subscribe({
        next: (event) => subscriber.next(event),
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
      // A storage completes after its requests do.
      close$ = new Observable((closer) => {
        open.add(() => closer.complete())
        closing$.next()
        return open
      })
      return () => {
        if (!isDetached) open.unsubscribe()
      }
    })
  const detach = (): Observable<never> => {
    isDetached = true
    return close$
  }
  return { storage, detach }
}
