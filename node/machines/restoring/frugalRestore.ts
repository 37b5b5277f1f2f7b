// How a restore and a replay get by with a heap that is nearly full: see docs/internals/snapshots.md.
import { Observable, tap, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../../lib/protocol/events.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, Millis } from '../../../lib/protocol/types.ts'
import type { HeapUse } from './heapUse.ts'

/** From this share of the heap or the container on, a restore drops the old state. */
const SHORT = 0.7

/** Bytes of heap for a byte of small rows. */
const EXPANSION = 12

/** Above this share, V8 gives up if four collections in a row have left the program less than 40 % of the time. */
const TIGHT = 0.8

/** The pause after a slice of a restore or a replay. It gives the program half of the time, whatever V8 has taken of the slice. */
export const restAfter = (heap: HeapUse, took: Millis): Millis =>
  heap.lasting() >= TIGHT * heap.limit ? took : 0

/** A slice of the usual length can allocate nearly this much. */
const SLICE_BYTES = 24 * 2 ** 20

/** A collection that is under way keeps the garbage of a slice, and V8 ends the process if that does not fit. */
export const maxSliceIn = (heap: HeapUse): Millis =>
  heap.limit - heap.lasting() < SLICE_BYTES ? 1 : Infinity

interface Restoring {
  readonly view: { readonly index: Index }
  readonly pendingBytes: number
}

/** Whether the old state has to go before the next piece is decoded. A server that has just started has none. */
function needsDrop(heap: HeapUse, { snapshots }: State, machine: Restoring): boolean {
  if (snapshots.restoring === undefined || snapshots.isStateDropped || machine.view.index === 0)
    return false
  const more = EXPANSION * machine.pendingBytes
  return Math.max((heap.used() + more) / heap.limit, heap.containerShare(more)) >= SHORT
}

/** Wraps the effect that restores chunks. Asks for the drop of the old state, and rests between chunks. */
export const frugalRestore =
  (
    snapshots: OperatorFunction<Step, Event>,
    heap: HeapUse,
    machine: Restoring,
    scheduler: SchedulerLike,
  ): OperatorFunction<Step, Event> =>
  (steps$) =>
    new Observable((subscriber) => {
      let state: State
      let start: Millis = 0
      const checkRoom = (): void => {
        if (needsDrop(heap, state, machine))
          subscriber.next({ type: 'stateDropWanted', at: scheduler.now() })
      }
      const onStep = (step: Step): void => {
        const isNew = step.state.snapshots.restoring?.end === 0
        state = step.state
        if (step.restore !== undefined) start = scheduler.now()
        if (isNew) checkRoom()
      }
      const next = (event: Event): void => {
        if (event.type !== 'pieceRestored' || event.isLast) return subscriber.next(event)
        checkRoom()
        const rest = restAfter(heap, event.at - start)
        if (rest === 0) return subscriber.next(event)
        const resume = (): void => subscriber.next({ ...event, at: scheduler.now() })
        subscriber.add(scheduler.schedule(resume, rest))
      }
      return steps$.pipe(tap(onStep), snapshots).subscribe({
        next,
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
    })
