import { microtaskScheduler } from '../../lib/support/microtasks.ts'
import { monotonicScheduler } from '../../lib/support/monotonic.ts'

/** The default schedulers as options. Like any `scheduler`, they switch off the rows of `behaviours.ts`. */
export const REAL_TIME = { scheduler: monotonicScheduler, turnScheduler: microtaskScheduler }
