import { asyncScheduler, type SchedulerLike } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { runningScheduler } from '../../../lib/support/virtualRun.ts'

/** The virtual clock inside `testScheduler.run()`, where one column is 1 ms; `undefined` elsewhere. */
export function testSchedulerClock(): SchedulerLike | undefined {
  if (TestScheduler.frameTimeFactor !== 1) return undefined
  const running = runningScheduler() as TestScheduler | undefined
  if (running !== undefined && !Object.hasOwn(running, 'schedule')) tolerateCancelledTimers(running)
  return asyncScheduler
}

/**
 * `run()` of RxJS 7 schedules an action for each timer, but an action runs whichever timer is first in line.
 * If that one cancels the action's own timer, a later action finds nothing to run, and throws this.
 */
const NOTHING_DUE = 'Expected a due immediate or interval'

/** Lets an action that finds nothing to run do nothing, which keeps the order of all others. */
function tolerateCancelledTimers(scheduler: TestScheduler): void {
  const schedule = scheduler.schedule.bind(scheduler)
  scheduler.schedule = (work, delay, state) =>
    schedule(
      function (given) {
        try {
          work.call(this, given)
        } catch (error) {
          if (!(error instanceof Error && error.message === NOTHING_DUE)) throw error
        }
      },
      delay,
      state,
    )
}
