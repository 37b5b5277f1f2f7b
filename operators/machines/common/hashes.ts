import { catchError, from, map, Observable, of, reduce, type SchedulerLike } from 'rxjs'
import type { Batch } from '../../../lib/batch.ts'
import { ticketIn } from '../../../lib/comparison/barriers.ts'
import { MAX_HASHES } from '../../../lib/comparison/compare.ts'
import { hashValue } from '../../../lib/comparison/hashValue.ts'
import { UNHASHED, type StateHash } from '../../../lib/comparison/state.ts'
import type { Event } from '../../../lib/events.ts'
import type { SnapshotPieces } from '../reducer/chunks.ts'

/** Hashing pauses after this time, so that heartbeats and messages get their turn. */
const MAX_HASH_MS = 5

export type Barrier = Omit<StateHash, 'value'>

/** Returns a function that finds the barriers among applied batches. Of a repeated one it finds the first. */
export function barrierFinder(): (batch: Batch) => Barrier | undefined {
  let seen: readonly number[] = []
  return (batch) => {
    const ticket = ticketIn(batch)
    if (ticket === undefined || seen.includes(ticket)) return undefined
    seen = [...seen, ticket].slice(-MAX_HASHES)
    return { ticket, index: batch.index }
  }
}

/** Hashes the pieces of a state, in any order. An error of the machine leaves the state without a hash. */
export const hashState = (
  barrier: Barrier,
  pieces: () => SnapshotPieces,
  scheduler: SchedulerLike,
): Observable<Event> =>
  inSlices(pieces, scheduler).pipe(
    reduce((sum: number, piece) => (sum + hashValue(piece)) >>> 0, 0),
    map((sum) => String(sum)),
    catchError(() => of(UNHASHED)),
    map((value) => ({ type: 'hashed', at: scheduler.now(), hash: { ...barrier, value } })),
  )

const inSlices = (open: () => SnapshotPieces, scheduler: SchedulerLike): Observable<unknown> =>
  new Observable((subscriber) => {
    const pieces = open()
    if (!(Symbol.iterator in pieces)) return from(pieces).subscribe(subscriber)
    const iterator = pieces[Symbol.iterator]()
    const emitSlice = (): void => {
      const deadline = scheduler.now() + MAX_HASH_MS
      try {
        while (!subscriber.closed && scheduler.now() < deadline) {
          const next = iterator.next()
          if (next.done === true) return subscriber.complete()
          subscriber.next(next.value)
        }
        subscriber.add(scheduler.schedule(emitSlice))
      } catch (error) {
        subscriber.error(error)
      }
    }
    emitSlice()
    return () => void iterator.return?.()
  })
