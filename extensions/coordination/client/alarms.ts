import {
  defer,
  finalize,
  ignoreElements,
  map,
  repeat,
  share,
  takeWhile,
  timer,
  type Observable,
} from 'rxjs'
import { wallClock, type Timed } from '../ambient.ts'
import { MAX_SKEW } from '../protocol.ts'

/** Milliseconds between two looks at the wall clock, which may jump. */
const MAX_SLEEP = 1000

/** Returns streams that complete at a time of the wall clock, or when that steps back. Thousands of schedules with one time share one timer. */
export function createAlarms(owner: Timed): (time: number) => Observable<never> {
  const { scheduler } = owner
  const alarms = new Map<number, Observable<never>>()
  const create = (time: number): Observable<never> => {
    const left = (): number => Math.max(0, time - wallClock(owner))
    let before = 0
    const alarm$ = defer(() => timer(Math.min((before = left()), MAX_SLEEP), scheduler)).pipe(
      repeat(),
      map(left),
      takeWhile((ms) => ms > 0 && ms < before + MAX_SKEW),
      ignoreElements(),
      finalize(() => alarms.delete(time)),
      share(),
    )
    alarms.set(time, alarm$)
    return alarm$
  }
  return (time) => defer(() => alarms.get(time) ?? create(time))
}
