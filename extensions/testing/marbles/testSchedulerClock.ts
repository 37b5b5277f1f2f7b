import { asyncScheduler, type SchedulerLike } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'

/** The virtual clock inside `testScheduler.run()`, where one column is 1 ms; `undefined` elsewhere. */
export const testSchedulerClock = (): SchedulerLike | undefined =>
  TestScheduler.frameTimeFactor === 1 ? asyncScheduler : undefined
