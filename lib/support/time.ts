import { asyncScheduler, VirtualTimeScheduler, type SchedulerLike } from 'rxjs'
import { monotonicScheduler } from './monotonic.ts'
import { runningScheduler } from './virtualRun.ts'

/**
 * Who moves the time of a scheduler.
 *
 * - `system`: the host. This is the default scheduler.
 * - `virtual`: a test, with a scheduler of RxJS, inside `testScheduler.run()`, or with a `VirtualClock`.
 * - `custom`: nobody can tell, because the application has brought a scheduler of another kind.
 */
export type Time = 'system' | 'virtual' | 'custom'

/** The only place that decides this. Ask once, because `asyncScheduler` is virtual only during a `run()`. */
export function timeOf(scheduler: SchedulerLike): Time {
  if (scheduler === monotonicScheduler) return 'system'
  const isVirtual =
    scheduler instanceof VirtualTimeScheduler ||
    'isVirtual' in scheduler ||
    (scheduler === asyncScheduler && runningScheduler() !== undefined)
  return isVirtual ? 'virtual' : 'custom'
}

/** The tools have this key, because each wrapper of a node keeps them. */
export const TIME = /* @__PURE__ */ Symbol.for('rxraft.time')

/** Returns what a node has decided, or decides for a client or a mock. For rxraft's own entry points: it may change in any release. */
export const timeIn = ({
  scheduler,
  tools,
}: {
  readonly scheduler: SchedulerLike
  readonly tools?: object | undefined
}): Time => (tools as { readonly [TIME]?: Time } | undefined)?.[TIME] ?? timeOf(scheduler)
