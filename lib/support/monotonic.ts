import { Subscription, type SchedulerAction, type SchedulerLike } from 'rxjs'
import { MAX_TIMER_MS } from './deadlines.ts'

/** The default clock and timers: the clock never jumps, and a timer never fires early. */
export const monotonicScheduler: SchedulerLike = {
  now: () => performance.now(),
  schedule: <T>(work: Work<T>, delay?: number, state?: T) =>
    new Timer<T>(work).schedule(state, delay),
}

type Work<T> = (this: SchedulerAction<T>, state: T) => void

/** Uses one `setTimeout`. `asyncScheduler` would create an interval for each timer, and clear it. */
class Timer<T> extends Subscription implements SchedulerAction<T> {
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(private readonly work: Work<T>) {
    super(() => clearTimeout(this.#timer))
  }

  schedule(state?: T, delay = 0): Subscription {
    clearTimeout(this.#timer)
    if (this.closed) return this
    // Node.js counts whole milliseconds from a time that is up to 1 ms old, so a timer could fire early.
    const ms = delay > 0 ? Math.min(delay + 1, MAX_TIMER_MS) : 0
    this.#timer = setTimeout(() => this.work(state as T), ms)
    return this
  }
}
