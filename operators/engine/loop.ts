import {
  asapScheduler,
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
  return feedBack<E, S>((source$, steps$, latest) =>
    merge(...feedbacks.map((feedback) => feedback(steps$)), source$).pipe(
      bufferTurn((event) => latest() !== undefined && canWait(event, latest()!), scheduler),
      reducer,
    ),
  )
}

/** Closes a circle: the stream that `define` returns is also its `steps$`. Completes with the source. */
export function feedBack<E, S>(
  define: (
    source$: Observable<E>,
    steps$: Observable<S>,
    latest: () => S | undefined,
  ) => Observable<S>,
): OperatorFunction<E, S> {
  return (source) =>
    new Observable<S>((subscriber) => {
      const steps$ = new Subject<S>()
      let latest: S | undefined
      const complete = (): void => subscriber.complete()
      return define(source.pipe(tap({ complete })), steps$, () => latest)
        .pipe(tap((step) => steps$.next((latest = step))))
        .subscribe(subscriber)
    })
}
