import { catchError, defer, finalize, tap, throwError } from 'rxjs'
import { StorageError, type DirectoryLocked } from '../../../lib/protocol/errors.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'

const subscribedTwice = (options?: ErrorOptions): StorageError =>
  new StorageError(
    'an operator has subscribed to the storage twice, as `retry`, `repeat` and `catchError` do, or `merge` without `share`: ' +
      'remove it. To go on after a storage has failed, start a new node: `raft$(options).pipe(retry())`',
    options,
  )

/** Names the cause if a storage is loaded a second time, or finds its own lock. */
export const subscribedOnce =
  (storage: Storage): Storage =>
  (requests) =>
    defer(() => {
      let [loads, open, mostOpen] = [0, 0, 0]
      const counted$ = defer(() => {
        mostOpen = Math.max(mostOpen, ++open)
        return requests.pipe(finalize(() => open--))
      })
      return storage(counted$).pipe(
        tap(({ type }) => {
          if (type === 'restored' && ++loads > 1) throw subscribedTwice()
        }),
        catchError((cause: unknown) => {
          const isOwnLock = mostOpen > 1 && (cause as Partial<DirectoryLocked> | null)?.isHere
          return throwError(() => (isOwnLock ? subscribedTwice({ cause }) : cause))
        }),
      )
    })
