import { Subscription, type SchedulerAction, type SchedulerLike } from 'rxjs'
import { monotonicScheduler } from './monotonic.ts'

/**
 * Runs work in a microtask and ignores the delay. Like `asapScheduler`, but without its queue, which would cost time in
 * every turn.
 */
export const microtaskScheduler: SchedulerLike = {
  now: () => monotonicScheduler.now(),
  schedule: <T>(work: Work<T>, _delay?: number, state?: T) =>
    new Microtask<T>(work).schedule(state),
}

type Work<T> = (this: SchedulerAction<T>, state: T) => void

const done = Promise.resolve()

class Microtask<T> extends Subscription implements SchedulerAction<T> {
  constructor(private readonly work: Work<T>) {
    super()
  }

  schedule(state?: T): Subscription {
    void done.then(() => {
      if (!this.closed) this.work(state as T)
    })
    return this
  }
}
