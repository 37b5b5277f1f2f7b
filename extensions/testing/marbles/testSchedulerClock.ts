import { asyncScheduler, type SchedulerAction, type SchedulerLike, type Subscription } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'

/**
 * As `asyncScheduler`, but a timer that is cancelled in the column in which it is due still fires, and does nothing.
 * `run()` of RxJS 7 throws "Expected a due immediate or interval" if the end of a turn removes such a timer.
 */
function schedule<T>(
  work: (this: SchedulerAction<T>, state?: T) => void,
  delay = 0,
  state?: T,
): Subscription {
  let due: number | undefined = asyncScheduler.now() + delay
  let isCancelled = false
  function fire(this: SchedulerAction<T>, given?: T): void {
    due = undefined
    if (isCancelled) this.unsubscribe()
    else work.call(this, given)
  }
  // The action of RxJS itself keeps the order of the timers within a column.
  const action = asyncScheduler.schedule(fire, delay, state) as SchedulerAction<T>
  const [reschedule, remove] = [action.schedule.bind(action), action.unsubscribe.bind(action)]
  action.schedule = (next, ms = 0) => {
    due = asyncScheduler.now() + ms
    return reschedule(next, ms)
  }
  action.unsubscribe = () => {
    isCancelled = true
    if (due !== asyncScheduler.now()) remove()
  }
  return action
}

const clock: SchedulerLike = { now: () => asyncScheduler.now(), schedule }

/** The virtual clock inside `testScheduler.run()`, where one column is 1 ms; `undefined` elsewhere. */
export const testSchedulerClock = (): SchedulerLike | undefined =>
  TestScheduler.frameTimeFactor === 1 ? clock : undefined
