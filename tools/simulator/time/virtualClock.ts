import type { SchedulerAction, SchedulerLike, Subscription } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import { InvariantError } from '../../../lib/protocol/errors.ts'
import { EventHeap, type Task } from './eventHeap.ts'
import { scheduleOn } from './scheduleOn.ts'

/** More events than this at one instant are an endless loop. */
const MAX_EVENTS_PER_INSTANT = 1_000_000

/**
 * A scheduler with virtual time, which jumps from event to event. It keeps them in a heap, while RxJS's
 * virtual scheduler sorts all of them at each insertion. Work with a delay of 0 runs at the same instant,
 * after everything that is due already. So it also marks the end of a turn.
 */
export class VirtualClock implements SchedulerLike {
  /** Tells coordination to take its wall clock and its turns from here. */
  readonly isVirtual = true
  readonly #heap = new EventHeap()
  #now: Millis = 0
  #left = Infinity

  /** Allows `events` more events. After that `runUntil` throws. */
  limit(events: number): void {
    this.#left = events
  }

  now(): Millis {
    return this.#now
  }

  /** Schedules `run` for the time `at`, or for now if that has passed. */
  at(at: Millis, run: () => void): Task {
    return this.#heap.add(Math.max(at, this.#now), run)
  }

  after(delay: Millis, run: () => void): Task {
    return this.at(this.#now + delay, run)
  }

  cancel(task: Task): void {
    this.#heap.remove(task)
  }

  schedule<T>(
    work: (this: SchedulerAction<T>, state: T) => void,
    delay = 0,
    state?: T,
  ): Subscription {
    return scheduleOn(this, work, delay, state as T)
  }

  /**
   * Advances time to `end`, and runs everything that is due until then, in order. Throws `InvariantError` if
   * the events of one instant never end, or if there are more events than the limit.
   */
  runUntil(end: Millis): void {
    let eventsNow = 0
    for (let task = this.#heap.first; task !== undefined && task.at <= end;) {
      this.#heap.remove(task)
      eventsNow = task.at > this.#now ? 0 : eventsNow + 1
      if (eventsNow > MAX_EVENTS_PER_INSTANT)
        throw new InvariantError(`the events at ${this.#now} ms never end`)
      if (--this.#left < 0) throw new InvariantError(`too many events until ${task.at} ms`)
      this.#now = task.at
      task.run()
      task = this.#heap.first
    }
    this.#now = Math.max(this.#now, end)
  }
}
