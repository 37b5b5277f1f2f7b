import type { Observable } from 'rxjs'
import { onTestFinished } from 'vitest'

/** Subscribes until the current test ends. */
export function duringTest(source$: Observable<unknown>): void {
  const subscription = source$.subscribe()
  onTestFinished(() => subscription.unsubscribe())
}
