import { microtaskScheduler } from '../../lib/support/microtasks.ts'
import { monotonicScheduler } from '../../lib/support/monotonic.ts'

/** The default schedulers as options. With any `scheduler`, a node does not watch the memory of its process. */
export const REAL_TIME = { scheduler: monotonicScheduler, turnScheduler: microtaskScheduler }
