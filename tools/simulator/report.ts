import type { Millis } from '../../lib/protocol/types.ts'
import type { FaultEvent } from './faults/faults.ts'
import type { SimulationRecorder, Violation } from './recorder.ts'
import type { SimulatedCluster } from './simulatedCluster.ts'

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

export function reportOf(
  seed: number,
  { clock, servers }: SimulatedCluster,
  recorder: SimulationRecorder,
): Report {
  const { violations, traceLog, elections, commits, operations, schedule } = recorder
  return {
    seed,
    violations,
    hash: traceLog.hash,
    virtualMs: clock.now(),
    elections,
    commits,
    snapshots: {
      taken: sum(servers.map(({ disk }) => disk.snapshots.taken)),
      installed: sum(servers.map(({ disk }) => disk.snapshots.installed)),
    },
    operations,
    faults: Object.fromEntries([...recorder.faults].sort(([a], [b]) => (a < b ? -1 : 1))),
    schedule,
    ...(traceLog.lines === undefined ? {} : { trace: traceLog.lines }),
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, next) => all + next, 0)
