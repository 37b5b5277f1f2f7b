import { RaftError } from 'rxraft'
import { duration } from './checks.ts'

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

  constructor(lock: string, wait: number, isAnswered = true) {
    const problem = isAnswered ? 'was not free' : 'may be free, but the cluster did not answer'
    super(`the lock ${JSON.stringify(lock)} ${problem} within ${wait} ms`)
  }
}

/** A job failed for good. Throw it in a worker to fail the job without retries. */
export class JobFailed extends RaftError {
  readonly code = 'job-failed'
}

/** Throw it in a worker to choose the delay of the retry. The attempt counts like any other that throws. */
export class RetryLater extends RaftError {
  readonly code = 'retry-later'

  constructor(
    /** Milliseconds before the next attempt. */
    readonly delay: number,
    options?: ErrorOptions,
  ) {
    super(`the handler asked for a retry in ${delay} ms`, options)
    duration(0)(delay, 'delay')
  }
}

/** The queue has no job with this id. */
export class JobNotFound extends RaftError {
  readonly code = 'job-not-found'

  constructor(queue: string, id: number) {
    super(
      `the queue ${JSON.stringify(queue)} has no job ${id}: it was never added, was removed, or is older than the options keep, keepBytes and keepFor allow`,
    )
  }
}

/** A job is done, but its result is too large or no plain data. The job does not run again. */
export class ResultNotStored extends RaftError {
  readonly code = 'result-not-stored'

  constructor(queue: string, id: number, reason: string) {
    // The codec calls each value a command.
    const why = reason.replace(/^(\w+: )command\b/, '$1result')
    super(
      `job ${id} of the queue ${JSON.stringify(queue)} is done, but its result could not be stored (${why}): let the handler return plain data, or store the result elsewhere and return its id`,
    )
  }
}
