import { retry, throwError, timer, type MonoTypeOperatorFunction, type SchedulerLike } from 'rxjs'
import { isRaftError } from 'rxraft'

/** Milliseconds before a request is made again whose check has failed, as in an outage of the users' database. */
export const CHECK_RETRY_DELAY = 250

/** A server's check that throws or hangs refuses one request. That must not end a worker, a lock or a view. */
export const hasCheckFailed = (error: unknown): boolean =>
  isRaftError(error) && 'hasCheckFailed' in error && error.hasCheckFailed === true

export const retryFailedChecks = <T>(scheduler: SchedulerLike): MonoTypeOperatorFunction<T> =>
  retry({
    delay: (error: unknown) =>
      hasCheckFailed(error) ? timer(CHECK_RETRY_DELAY, scheduler) : throwError(() => error),
  })
