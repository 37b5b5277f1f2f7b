import { Observable } from 'rxjs'
import * as check from '../checks.ts'
import type { Job } from './attempt.ts'
import { untilAborted, type Work } from './calls.ts'
import { checkNames } from './options.ts'
import { checkModule, withThreads } from './threads.ts'
import { Worker } from './worker.ts'
import type { AttemptResult, QueueContext, WorkOptions } from './workTypes.ts'

const checkOptions = check.fields({
  concurrency: check.optional(check.whole(1, 10_000)),
  timeout: check.optional(check.timerDuration(1)),
  protectMajority: check.optional(check.oneOf('afterCrash', 'always', 'never')),
})

export function work<T, R>(
  context: QueueContext,
  handle: ((job: Job<T>) => Work<R>) | URL,
  options: WorkOptions = {},
): Observable<AttemptResult<T, R>> {
  if (typeof handle !== 'function') checkModule(handle)
  if (typeof options?.limit === 'object') checkNames('the limit of work', options.limit)
  checkOptions(options, 'options')
  check.queueOptions(options, 'options')
  const { drainTimeout = Infinity, concurrency = 1, signal } = options
  if (drainTimeout !== Infinity) check.timerDuration(0)(drainTimeout, 'drainTimeout')
  const workWith = (handle: (job: Job<T>) => Work<R>, until$ = options.until$) =>
    new Observable<AttemptResult<T, R>>((subscriber) =>
      new Worker(context, handle, options, subscriber).open(until$),
    )
  const results$ =
    typeof handle === 'function'
      ? workWith(handle)
      : withThreads(handle, concurrency, options.until$, workWith)
  return results$.pipe(context.link.untilStopped(), untilAborted(signal))
}
