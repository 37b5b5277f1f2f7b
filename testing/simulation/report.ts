import type { Millis } from '../../lib/types.ts'
import type { FaultEvent } from './faults/faults.ts'
import type { Violation } from './recorder.ts'

/** Result of a simulation. */
export interface Report {
  readonly seed: number
  /** Violations of rules. The run ends with the first. Empty if it passed. */
  readonly violations: readonly Violation[]
  /** Hash of the whole trace: equal for equal runs. */
  readonly hash: string
  /** Virtual time of the whole run, recovery included. */
  readonly virtualMs: Millis
  /** Number of times that a server became leader. */
  readonly elections: number
  /** Highest committed index. */
  readonly commits: number
  /** Number of completed snapshots: the servers' own, and those from other servers. */
  readonly snapshots: { readonly taken: number; readonly installed: number }
  /** Number of operations that clients started. */
  readonly operations: number
  /**
   * How often faults of each kind had an effect. Counts messages for `lose`, `duplicate`, `reorder` and
   * `delay`, writes for `failFsync`, `fillDisk` and `garbleChunk`, and occurrences for the others.
   */
  readonly faults: Readonly<Record<string, number>>
  /** The injected faults with their times. Pass them as `faults` to repeat the run. */
  readonly schedule: readonly FaultEvent[]
  /** One line per event, with its time in virtual µs. Only with the option `trace`. */
  readonly trace?: readonly string[]
}
