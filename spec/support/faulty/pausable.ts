import { Subscription, type SchedulerAction, type SchedulerLike } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'

/** The clock of a process that can be paused: time passes, but nothing runs. */
export class Pausable implements SchedulerLike {
  #until: Millis = 0

  constructor(private readonly clock: SchedulerLike) {}

  now(): Millis {
    return this.clock.now()
  }

  /** Runs nothing for this time. */
  pause(ms: Millis): void {
    this.#until = this.now() + ms
  }

  /** Remaining time of the pause. */
  get rest(): Millis {
    return Math.max(0, this.#until - this.now())
  }

  schedule<T>(
    work: (this: SchedulerAction<T>, state: T) => void,
    delay = 0,
    state?: T,
  ): Subscription {
    const run = work as (state: T | undefined) => void
    const waiting = new Subscription()
    const wait = (ms: Millis): void => {
      waiting.add(this.clock.schedule(() => (this.rest > 0 ? wait(this.rest) : run(state)), ms))
    }
    wait(delay)
    return waiting
  }
}
