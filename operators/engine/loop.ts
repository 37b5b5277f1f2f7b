import {
  asapScheduler,
  defer,
  merge,
  Observable,
  Subject,
  tap,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import { bufferTurn } from './bufferTurn.ts'

/**
 * A feedback loop of RxJS operators. `reducer` turns events into steps, and each feedback turns steps back into events.
 *
 * - Events that arrive in one turn of the event loop reach `reducer` together.
 * - Each step goes to all feedbacks, then to the subscriber, before the next step begins. Events that they cause wait
 *   for the next step.
 * - An event that `canWait` after the latest step starts no step of its own: it waits for the next event that does.
 * - Nothing happens before all feedbacks are subscribed.
 *
 * ```
 * source     --a---b-----|
 * feedback   a → c            b → nothing
 * result     --(ac)b-----|     the step of c follows the step of a
 * ```
 *
 * Completes with the source, and then unsubscribes everything. Errors when the source, `reducer` or a feedback errors.
 * If a feedback completes, the others continue.
 */
export function loop<E, S>(
  reducer: OperatorFunction<readonly E[], S>,
  feedbacks: readonly OperatorFunction<S, E>[],
  canWait: (event: E, latest: S) => boolean = () => false,
  scheduler: SchedulerLike = asapScheduler,
): OperatorFunction<E, S> {
  return (source) =>
    defer(() => {
      const steps$ = new Subject<S>()
      let latest: S | undefined
      const circle = feedBack<E, S>({ next: (step) => steps$.next((latest = step)) }, (source$) =>
        merge(...feedbacks.map((feedback) => feedback(steps$)), source$).pipe(
          bufferTurn((event) => latest !== undefined && canWait(event, latest), scheduler),
          reducer,
        ),
      )
      return circle(source)
    })
}

/** Closes a circle: `feedbacks` gets each step of `define` before the subscriber does. Completes with the source. */
export function feedBack<E, S>(
  feedbacks: { next(step: S): void },
  define: OperatorFunction<E, S>,
): OperatorFunction<E, S> {
  return (source) =>
    new Observable<S>((subscriber) =>
      define(source.pipe(tap({ complete: () => subscriber.complete() })))
        .pipe(tap((step) => feedbacks.next(step)))
        .subscribe(subscriber),
    )
}
