import { defer, mergeMap, tap, timer, type Observable, type SchedulerLike } from 'rxjs'
import type { Millis } from '../protocol/types.ts'

/** Enough for any counted retry, and far too few to fill the stack. */
const UNPACED_FAILURES = 100

/** A call can fail at once, each time. Without a pause, `retry()` would then overflow the stack and end the process. */
export function paceRetries<T>(
  call$: Observable<T>,
  pause: Millis,
  scheduler: SchedulerLike,
): Observable<T> {
  let failures = 0
  const attempt$ = call$.pipe(tap({ next: () => (failures = 0), error: () => failures++ }))
  return defer(() =>
    failures < UNPACED_FAILURES ? attempt$ : timer(pause, scheduler).pipe(mergeMap(() => attempt$)),
  )
}
