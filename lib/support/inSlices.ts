import { Observable, type SchedulerLike } from 'rxjs'

/** Work pauses after this time, so that heartbeats and messages get their turn. */
const SLICE_MS = 5

/** Runs steps with pauses, the first ones at once. Emits what they return, or errors with what they throw. */
export const inSlices = <T>(
  begin: () => Iterator<void, T>,
  scheduler: SchedulerLike,
): Observable<T> =>
  new Observable((subscriber) => {
    const steps = begin()
    const runSlice = (): void => {
      const deadline = scheduler.now() + SLICE_MS
      let step: IteratorResult<void, T>
      try {
        do step = steps.next()
        while (step.done !== true && scheduler.now() < deadline)
      } catch (error) {
        return subscriber.error(error)
      }
      if (step.done !== true) return subscriber.add(scheduler.schedule(runSlice))
      subscriber.next(step.value)
      subscriber.complete()
    }
    runSlice()
  })
