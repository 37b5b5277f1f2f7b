import { Observable, type OperatorFunction, type SchedulerLike } from 'rxjs'
import { TurnEnd } from '../../lib/support/turnEnd.ts'

/**
 * Emits the events of each turn of the event loop together. Events that a batch causes form the next batch, in the same
 * turn. An event that `canWait` starts no batch of its own.
 *
 * ```
 * source       --(ab)---w---c---     w can wait
 * bufferTurn   --x----------y---     x = [a, b], y = [w, c]
 * ```
 *
 * Errors with the source, and never completes: a loop ends from outside.
 */
export function bufferTurn<E>(
  canWait: (event: E) => boolean,
  scheduler: SchedulerLike,
): OperatorFunction<E, readonly E[]> {
  return (source) =>
    new Observable((subscriber) => {
      let queue: E[] = []
      // False until the source is subscribed, and during a flush, whose loop finds new events by itself.
      let isReady = false
      const turnEnd = new TurnEnd(() => {
        isReady = false
        while (queue.length > 0 && !subscriber.closed) {
          const batch = queue
          queue = []
          subscriber.next(batch)
        }
        isReady = true
      }, scheduler)
      const next = (event: E): void => {
        queue.push(event)
        if (isReady && !canWait(event)) turnEnd.request()
      }
      subscriber.add(() => turnEnd.cancel())
      subscriber.add(source.subscribe({ next, error: (cause: unknown) => subscriber.error(cause) }))
      isReady = true
      turnEnd.request()
    })
}
