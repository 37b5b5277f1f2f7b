import type { ObservableInput } from 'rxjs'
import type { Rate, ReportedState } from '../protocol.ts'
import type { AbortOptions } from './calls.ts'
import type { Link } from './link.ts'
import type { Turns } from './quarantine.ts'
import type { ClaimSession } from './session.ts'
import type { JobTracer } from './tracer.ts'

/** Options of `queue.work`. The queue stores `limit`, `onceFor` and those that begin with `keep`, until a worker names another value. */
export interface WorkOptions extends AbortOptions {
  /** Jobs that this worker runs at a time, 1 to 10,000. Default: 1. */
  readonly concurrency?: number
  /** How many jobs all workers of the queue start together. `Infinity` removes the limit. Default: no limit. */
  readonly limit?: Rate | typeof Infinity
  /** Milliseconds after which an attempt is aborted and counts as an error. Default: no limit. */
  readonly timeout?: number
  /** When this emits, the worker takes no more jobs, finishes those that run, and completes. Default: never. */
  readonly until$?: ObservableInput<unknown>
  /** Milliseconds after `until$` or the begin of a stop at which running jobs are aborted and given back, or `Infinity`.
   * Default: 30,000, and in a stop the time of the node. */
  readonly drainTimeout?: number
  /**
   * When a voter that the majority depends on leaves the jobs of dead processes to others, for up to 5 minutes.
   * `afterCrash`: while a server that exited with an error is away. `always`: while any server is. Default: `afterCrash`.
   */
  readonly protectMajority?: 'afterCrash' | 'always' | 'never'
  /** How many done jobs the queue keeps, with their results. Default: 10,000. */
  readonly keep?: number
  /** Bytes of values and results that its done jobs may have together, or `Infinity`. Default: 16 MiB; with `keep`, no limit. */
  readonly keepBytes?: number
  /** Milliseconds for which the queue keeps a done job, or `Infinity`. Default: 7 days; with `keep`, no limit. */
  readonly keepFor?: number
  /** How many failed jobs the queue keeps, or `Infinity`. Default: all. */
  readonly keepFailed?: number
  /** Milliseconds for which the queue keeps a failed job, or `Infinity`. Default: no limit. */
  readonly keepFailedFor?: number
  /** Milliseconds for which the queue remembers the `once` of a done job. Default: a day. */
  readonly onceFor?: number
}

/** The end of an attempt. A `delayed` job will run again. A `lost` attempt does not count: its job was taken away. */
export interface AttemptResult<T, R> {
  readonly id: number
  readonly fence: number
  readonly value: T
  readonly state: ReportedState | 'lost'
  readonly result: R | undefined
  readonly error: unknown
}

export interface QueueContext {
  readonly link: Link
  readonly session: ClaimSession
  readonly name: string
  readonly turns$: Turns
  readonly tracer: JobTracer | undefined
  /** The `keep` of a queue whose workers have never named one. */
  readonly defaultKeep?: number
}
