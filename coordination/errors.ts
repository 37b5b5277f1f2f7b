import { RaftError } from 'rxraft'

/** This process no longer holds a lock, a leadership or a job. Another process may hold it already. */
export class ClaimLost extends RaftError {
  readonly code = 'claim-lost'
  override readonly retryable = true
  override readonly outcome = 'unknown'
}

/** The lock did not become free within the option `wait`. */
export class LockBusy extends RaftError {
  readonly code = 'lock-busy'
  override readonly retryable = true

  constructor(lock: string, wait: number) {
    super(`the lock ${JSON.stringify(lock)} was not free within ${wait} ms`)
  }
}

/** A job failed for good. Throw it in a worker to fail the job without retries. */
export class JobFailed extends RaftError {
  readonly code = 'job-failed'
}

/** The queue has no job with this id. */
export class JobNotFound extends RaftError {
  readonly code = 'job-not-found'

  constructor(queue: string, id: number) {
    super(
      `the queue ${JSON.stringify(queue)} has no job ${id}: it was never added, was removed, or is older than the option keep allows`,
    )
  }
}
