import { Subscription, type Observable, type Subscriber } from 'rxjs'
import { Stopped } from '../lib/protocol/errors.ts'
import type { Slot } from './inOrder.ts'

export interface RetryQueue<T, U> {
  /** Keeps the slot until the signal. */
  readonly park: (slot: Slot<T, U>) => void
  readonly hasWaiting: () => boolean
}

/**
 * Keeps slots until `signal$` emits, and then begins them again in their order. Errors with `Stopped` if `signal$` ends
 * first.
 */
export function retryOn<T, U>(
  signal$: Observable<unknown>,
  begin: (slot: Slot<T, U>) => void,
  subscriber: Subscriber<U>,
): RetryQueue<T, U> {
  const waiting: Slot<T, U>[] = []
  let watching: Subscription | undefined
  const stopped = (cause?: unknown): void =>
    subscriber.error(new Stopped('none', cause === undefined ? undefined : { cause }))
  const watch = (): Subscription => {
    // Add it first: `signal$` may emit at once, and that may end the subscriber.
    const subscription = new Subscription()
    subscriber.add(subscription)
    const next = (): void => waiting.splice(0).forEach(begin)
    subscription.add(signal$.subscribe({ next, error: stopped, complete: () => stopped() }))
    return subscription
  }
  return {
    park: (slot) => {
      waiting.push(slot)
      watching ??= watch()
    },
    hasWaiting: () => waiting.length > 0,
  }
}
