import { map, of, retry, tap, throwError, timer, type Observable } from 'rxjs'
import { messageOf } from '../recorder.ts'
import type { Running, Stage } from './stage.ts'

const BUG = new Error('a bug of the subscriber')

/** The work of a subscriber. During the faults it is sometimes slow, and sometimes throws. */
export function work(stage: Stage, { server }: Running, effect: () => void): Observable<void> {
  const { chance } = stage
  const isSlow = stage.hasFaults && chance.is(0.2)
  if (isSlow) stage.count('slowSubscriber')
  throwSometimes(stage)
  const delay$ = isSlow ? timer(300 * chance.next() ** 3, server.clock) : of(0)
  return delay$.pipe(
    tap(() => throwSometimes(stage)),
    map(effect),
  )
}

export function throwSometimes(stage: Stage): void {
  if (!stage.hasFaults || !stage.chance.is(0.03)) return
  stage.count('throwingSubscriber')
  throw BUG
}

/** Subscribes again after a bug of the subscriber. No other error may end the stream of a node that runs. */
export function keepRunning(stage: Stage, at: Running, stream$: Observable<unknown>): void {
  const { clock } = at.server
  const delay = (error: unknown) => (error === BUG ? timer(10, clock) : throwError(() => error))
  // A node that has failed is down by then.
  const error = (cause: unknown): void =>
    void clock.after(0, () =>
      stage.demand(
        !stage.isUp(at),
        'streams go on',
        () => `${at.id} ends a stream with ${messageOf(cause)}`,
      ),
    )
  stream$.pipe(retry({ delay })).subscribe({ error })
}
