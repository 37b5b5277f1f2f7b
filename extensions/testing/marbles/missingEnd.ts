import { concatMap, filter, NEVER, take, tap, timer, type Observable } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import { currentTest } from './marbleTest.ts'

/** So many election timeouts make one minute in `cluster(3)`. */
const TIMEOUTS = 5_000

/**
 * Fails a marble test whose cluster got no end, and emits to stop that cluster. The test may still unsubscribe by itself,
 * so it gets a limit, then the time of all marbles and timers that are pending, and then the limit again.
 * It follows `steps$`, because a timer would prolong a test whose servers have stopped.
 */
export function missingEnd(
  steps$: Observable<unknown>,
  electionTimeout: Millis,
): Observable<unknown> {
  const test = currentTest()
  if (test === undefined) return NEVER
  const { scheduler } = test
  const limit = TIMEOUTS * electionTimeout
  const stepAfter = (time: Millis) =>
    steps$.pipe(
      filter(() => scheduler.now() > time && scheduler.maxFrames === Infinity),
      take(1),
    )
  const lastPending = (): Millis => scheduler.actions.at(-1)?.delay ?? scheduler.now()
  return stepAfter(scheduler.now() + limit).pipe(
    concatMap(() => stepAfter(lastPending() + limit)),
    // A node must not stop in the middle of its step.
    concatMap(() => timer(0, scheduler)),
    tap(() => {
      const message =
        `the cluster still runs after ${Math.floor(scheduler.now())} ms, and has no end: pass one, as in servers.connect(hot('1s |')). ` +
        'If the test stops the cluster later by itself, pass NEVER'
      test.fail(() => new Error(message))
    }),
  )
}
