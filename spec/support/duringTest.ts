import type { Observable } from 'rxjs'
import { onTestFinished } from 'vitest'

/** Subscribes until the current test ends. */
export function duringTest<T>(source$: Observable<T>, next?: (value: T) => unknown): void {
  const subscription = source$.subscribe(next)
  onTestFinished(() => subscription.unsubscribe())
}
