import { defer, throwError, timeout, type SchedulerLike } from 'rxjs'
import { nameOf, type ArchiveTarget } from './target.ts'

/** Milliseconds for one request. A database gives up a backup that nobody has read for as long. */
export const REQUEST_TIMEOUT = 60_000

/** Gives up each request that hangs, and begins none after the signal. */
export function patient(
  target: ArchiveTarget,
  signal: AbortSignal,
  scheduler: SchedulerLike,
): ArchiveTarget {
  const late = () =>
    throwError(() => new Error(`a request got no answer within ${REQUEST_TIMEOUT / 1000} s`))
  const request = <T>(send: () => Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted()
      const waiting = defer(async () => send())
        .pipe(timeout({ first: REQUEST_TIMEOUT, with: late, scheduler }))
        .subscribe({ next: resolve, error: reject })
      // The timer must not keep a stopped process alive.
      const abort = (): void => (waiting.unsubscribe(), reject(signal.reason as Error))
      signal.addEventListener('abort', abort)
      waiting.add(() => signal.removeEventListener('abort', abort))
    })
  return {
    name: nameOf(target),
    put: (key, bytes) => request(() => target.put(key, bytes)),
    get: (key) => request(() => target.get(key)),
    list: (prefix) => request(() => target.list(prefix)),
    delete: (key) => request(() => target.delete(key)),
  }
}
