import { asyncScheduler, noop, Subscription, VirtualAction, type SchedulerLike } from 'rxjs'
import { ConfigError } from '../protocol/errors.ts'

/** Virtual time begins at 0, and the real clock passed this in 2001. */
const REAL_TIME = 1e12

/** The `TestScheduler` whose `run()` is under way. RxJS does not expose it, so this watches where a timer arrives. */
export function runningScheduler(): SchedulerLike | undefined {
  if (asyncScheduler.now() > REAL_TIME) return undefined
  let found: SchedulerLike | undefined
  const { prototype } = VirtualAction
  const own = Object.getOwnPropertyDescriptor(prototype, 'schedule')!
  prototype.schedule = function (this: object) {
    found = Reflect.get(this, 'scheduler') as SchedulerLike
    return Subscription.EMPTY
  }
  try {
    asyncScheduler.schedule(noop).unsubscribe()
  } finally {
    Object.defineProperty(prototype, 'schedule', own)
  }
  return found
}

/** A node in real time does nothing until `run()` has returned, so every test of its silence would pass. */
export function refuseRealTimeInRun(): void {
  if (runningScheduler() === undefined) return
  throw new ConfigError(
    'scheduler',
    undefined,
    'the TestScheduler inside its run(): pass `scheduler: testScheduler` to raft(), or use cluster()',
  )
}
