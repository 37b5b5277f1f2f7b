import { Observable, type OperatorFunction, type SchedulerLike, type Subscription } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/** A timer that fires later than this shows that the process was stalled. */
const MAX_TIMER_LAG_MS = 5

/**
 * Emits when a deadline has passed. Each value sets the deadline anew, or removes it with `undefined`.
 *
 * Uses one timer, and starts it again only when it fires or when the deadline moves forward. So values cost next to
 * nothing.
 *
 * ```
 * source     a---b-----------     each sets a deadline five frames ahead
 * alarm(…)   ---------x------
 * ```
 */
export function alarm<T>(
  deadline: (value: T) => Millis | undefined,
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<T, Millis> {
  return (source) =>
    new Observable<Millis>((subscriber) => {
      let due: Millis | undefined
      let armed: Millis | undefined
      let timer: Subscription | undefined

      const arm = (at: Millis): void => {
        armed = at
        wait(at, at, false)
      }
      const wait = (until: Millis, at: Millis, isSecondLook: boolean): void => {
        timer?.unsubscribe()
        const delay = Math.max(0, Math.ceil(until - scheduler.now()))
        timer = scheduler.schedule(() => onTimer(at, isSecondLook), delay)
      }
      const onTimer = (at: Millis, isSecondLook: boolean): void => {
        const now = scheduler.now()
        // After a stall, timers fire before messages are read, and those may move the deadline: look again in 1 ms.
        if (now - at > MAX_TIMER_LAG_MS && !isSecondLook) return wait(now + 1, at, true)
        armed = undefined
        if (due === undefined) return
        if (now < due) return arm(due)
        due = undefined
        subscriber.next(now)
      }

      subscriber.add(() => timer?.unsubscribe())
      subscriber.add(
        source.subscribe({
          next: (value) => {
            due = deadline(value)
            if (due !== undefined && (armed === undefined || due < armed)) arm(due)
          },
          error: (error: unknown) => subscriber.error(error),
          complete: () => subscriber.complete(),
        }),
      )
    })
}
