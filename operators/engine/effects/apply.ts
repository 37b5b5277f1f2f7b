import { Observable, type OperatorFunction, type SchedulerLike, type Subscription } from 'rxjs'
import { lastIndexOf, slicePlain, type Batch } from '../../../lib/protocol/batch.ts'
import type { Event, AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/** Applying pauses after this time, so that heartbeats and messages get their turn. */
const MAX_APPLY_MS = 10

const ADMIT_AGAIN_MS = 5

/**
 * Turns steps into the results of their committed commands. Applies committed batches once and in order. A long
 * backlog, such as a whole log after a restart, is applied in slices of some milliseconds, so that a leader can send
 * heartbeats.
 *
 * ```
 * steps    --s---t---u---     t commits nothing
 * apply    --s-------u---
 * ```
 *
 * Completes with the steps. Errors if `applyBatch` throws, which stops the node. An error of the application's own
 * `apply` is a result, and does not.
 */
export function apply(
  applyBatch: (batch: Batch) => AppliedBatch,
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<Step, Event> {
  return applyWithRests(applyBatch, () => 0, scheduler)
}

/**
 * Like `apply`. `restAfter` gets the time that a slice took, and returns the pause before the next one. `maxSlice` can shorten a slice.
 * `admit` says how many of a batch's entries may be applied now. After 0 it is asked again soon.
 */
export function applyWithRests(
  applyBatch: (batch: Batch) => AppliedBatch,
  restAfter: (took: Millis) => Millis,
  scheduler: SchedulerLike = monotonicScheduler,
  maxSlice: () => Millis = () => Infinity,
  admit: (count: number) => number = (count) => count,
): OperatorFunction<Step, Event> {
  return (steps) =>
    new Observable<Event>((subscriber) => {
      const backlog = new Fifo<Batch>()
      let nextSlice: Subscription | undefined

      /** The entries of the first batch that are applied already. */
      let done = 0

      const takeAdmitted = (): Batch | undefined => {
        const batch = backlog.first!
        const hasCommands = batch.kind === 'command' || batch.kind === 'request'
        const count = hasCommands ? admit(batch.count - done) : batch.count
        if (count === 0) return undefined
        const from = batch.index + done
        done = (done + count) % batch.count
        if (done === 0) backlog.shift()
        return slicePlain(batch, from, from + count - 1)
      }

      const applySlice = (): void => {
        nextSlice = undefined
        const at = scheduler.now()
        const batches: AppliedBatch[] = []
        const length = Math.min(MAX_APPLY_MS, maxSlice())
        let took: Millis = 0
        let batch: Batch | undefined
        try {
          while ((batch = takeAdmitted()) !== undefined) {
            batches.push(applyBatch(batch))
            if ((took = scheduler.now() - at) >= length || backlog.length === 0) break
          }
        } catch (error) {
          return subscriber.error(error)
        }
        if (backlog.length > 0)
          nextSlice = scheduler.schedule(applySlice, batch ? restAfter(took) : ADMIT_AGAIN_MS)
        if (batches.length === 0) return
        const index = lastIndexOf(batches.at(-1)!.batch)
        // Marble tests of this operator compare whole events, and their time stands still.
        subscriber.next(
          took > 0
            ? { type: 'applied', at, index, batches, took }
            : { type: 'applied', at, index, batches },
        )
      }

      subscriber.add(() => nextSlice?.unsubscribe())
      subscriber.add(
        steps.subscribe({
          next: ({ committed }) => {
            for (const batch of committed) backlog.push(batch)
            if (backlog.length > 0 && nextSlice === undefined) applySlice()
          },
          error: (error: unknown) => subscriber.error(error),
          complete: () => subscriber.complete(),
        }),
      )
    })
}
