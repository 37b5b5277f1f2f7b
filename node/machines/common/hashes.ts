import { catchError, map, Observable, of, type SchedulerLike } from 'rxjs'
import type { Batch } from '../../../lib/protocol/batch.ts'
import { ticketIn } from '../../../lib/protocol/entries/barriers.ts'
import { hashInSteps } from '../../../lib/protocol/comparison/hashValue.ts'
import { UNHASHED } from '../../../lib/protocol/comparison/state/comparison.ts'
import type { StateHash } from '../../../lib/protocol/comparison/state/manifest.ts'
import type { SnapshotPieces } from '../reducer/chunks.ts'

/** Hashing pauses after this time, so that heartbeats and messages get their turn. */
const MAX_HASH_MS = 5

/** Callers repeat their barriers until they have a hash, so each forgotten ticket would cost hash after hash. */
const MAX_TICKETS = 1024

export type Barrier = Omit<StateHash, 'value'>

/** Returns a function that finds the barriers among the batches that a server can hash. Of a repeated one it finds the first. */
export function barrierFinder(): (batch: Batch) => Barrier | undefined {
  let seen: readonly number[] = []
  return (batch) => {
    const ticket = ticketIn(batch)
    if (ticket === undefined || seen.includes(ticket)) return undefined
    seen = [...seen, ticket].slice(-MAX_TICKETS)
    return { ticket, index: batch.index }
  }
}

/** Hashes the pieces of a state, in any order. An error of the machine leaves the state without a hash. */
export const hashPieces = (
  pieces: () => SnapshotPieces,
  scheduler: SchedulerLike,
): Observable<string> =>
  sumOfPieces(pieces, scheduler).pipe(
    map((sum) => String(sum)),
    catchError(() => of(UNHASHED)),
  )

const sumOfPieces = (open: () => SnapshotPieces, scheduler: SchedulerLike): Observable<number> =>
  new Observable((subscriber) => {
    const pieces = open()
    const iterator =
      Symbol.iterator in pieces ? pieces[Symbol.iterator]() : pieces[Symbol.asyncIterator]()
    const fail = (error: unknown): void => subscriber.error(error)
    let sum = 0
    let deadline = 0
    let steps: Iterator<void, number> | undefined
    const begin = ({ done, value }: IteratorResult<unknown>): void => {
      if (done !== true) return void (steps = hashInSteps(value))
      subscriber.next(sum)
      subscriber.complete()
    }
    const work = (): void => {
      try {
        while (!subscriber.closed) {
          if (scheduler.now() >= deadline) return subscriber.add(scheduler.schedule(startSlice))
          if (steps === undefined) {
            const next = iterator.next()
            if ('then' in next) return void next.then(begin).then(work, fail)
            begin(next)
          }
          const step = steps?.next()
          if (step?.done !== true) continue
          sum = (sum + step.value) >>> 0
          steps = undefined
        }
      } catch (error) {
        fail(error)
      }
    }
    const startSlice = (): void => {
      deadline = scheduler.now() + MAX_HASH_MS
      work()
    }
    startSlice()
    // An error of the generator's cleanup does not matter any more.
    return () => void (async () => iterator.return?.())().catch(() => undefined)
  })
