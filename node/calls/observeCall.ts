import { Observable } from 'rxjs'
import type { AdminCalls } from './adminCalls.ts'

/** Submits the request for each subscription, and emits its result. */
export const observeCall = <W, T>(calls: AdminCalls<W, T>, request: W): Observable<T> =>
  new Observable((subscriber) =>
    calls.submit(request, {
      done: (result) => {
        subscriber.next(result)
        subscriber.complete()
      },
      fail: (error) => subscriber.error(error),
    }),
  )
