import type { Observable, SchedulerLike } from 'rxjs'
import type { Notice } from '../../lib/storage.ts'
import type { InitialMembers, NodeId } from '../../lib/types.ts'
import type { Storage, Transport } from '../types/adapterTypes.ts'
import type { Codec } from '../codec.ts'
import type { DurableMachine } from '../types/durableMachine.ts'
import type { Machine } from '../types/machine.ts'

/**
 * The options of `raft()`. Only `id` and `machine` are required: they make a cluster of one server, in
 * memory.
 *
 * Times are in milliseconds and sizes in bytes. An option marked **same** must have the same value on every
 * server.
 */
export interface RaftOptions<S, C, R, Q = never, A = never> {
  /** The name of this server. It belongs to one data directory for ever. */
  readonly id: NodeId
  /** Your state machine: a pure reducer. */
  readonly machine: Machine<S, C, R, Q, A>
  /**
   * **Same.** The servers that bootstrap the cluster, this one included; `[]` for a server that joins a
   * running cluster. Counts at the first start only: later, use `node.change()`. Default: this server alone.
   */
  readonly members?: readonly NodeId[]
  /**
   * **Same.** With `members: []`: emits the initial members once they are known, as `rxraft/replica` does. The first
   * value counts like `members` and `addresses`. Default: never.
   */
  readonly initialMembers$?: Observable<InitialMembers>
  /**
   * **Same.** The initial members that vote and store neither commands nor state: at most half of `members`.
   * Default: none.
   */
  readonly witnesses?: readonly NodeId[]
  /**
   * **Same.** Where the initial members are, as the transport writes it. Servers that join later find them by
   * it. Default: none.
   */
  readonly addresses?: Readonly<Record<NodeId, string>>
  /**
   * **Same.** A server with a higher priority leads when it can: a whole number from 0 to 100 for each
   * initial member. Default: 0 each.
   */
  readonly priorities?: Readonly<Record<NodeId, number>>
  /**
   * Where the log is, such as `file(directory)`. Required unless `members` is just this server. Default: in
   * memory, lost with the process.
   */
  readonly storage?: Storage
  /** How servers talk, such as `tcp(…)`. Required unless `members` is just this server. Default: none. */
  readonly transport?: Transport
  /** **Same.** How commands become bytes. Default: MessagePack. */
  readonly codec?: Codec<C>
  /**
   * A follower that hears no leader for this long campaigns. The time is drawn anew from this range each
   * time. `min` is at least twice `heartbeat`. Default: `[150, 300]`.
   *
   * A server stands still while it copies a large command. So for each MiB of `maxCommandBytes` above 4 MiB,
   * the default `min` grows by 25 ms, and `max` is twice `min`. That does not apply if `diskStall` is set.
   */
  readonly electionTimeout?: readonly [min: number, max: number]
  /**
   * **Same.** Shortens election timeouts to what the measured round trips allow, never below `atLeast` ms.
   * `atLeast` is from twice `heartbeat` to the `min` of `electionTimeout`. Default: `false`.
   */
  readonly adaptiveTimeouts?: false | { readonly atLeast: number }
  /** @deprecated Use `adaptiveTimeouts`. */
  readonly tuned?: false | { readonly atLeast: number }
  /** Time between two heartbeats of the leader. Default: 50. */
  readonly heartbeat?: number
  /**
   * A server asks for votes before it raises its term, so one that was cut off disrupts nobody. Default:
   * `true`.
   */
  readonly preVote?: boolean
  /** A leader that hears no majority for the longest election timeout steps down. Default: `true`. */
  readonly checkQuorum?: boolean
  /**
   * A leader whose disk does not answer for this long lets another server lead, if the others can commit
   * without it. It does not campaign before its disk answers. From the longest election timeout to 3,600,000,
   * or `Infinity` for never. Default: 10 times the longest election timeout.
   */
  readonly diskStall?: number
  /**
   * **Same.** The leader answers linearizable queries without a round trip, while no other server can be
   * elected. Needs `checkQuorum`. **Reads can be stale if clocks differ in speed by more than
   * `maxClockDrift`.** Default: `false`.
   */
  readonly leaseReads?: boolean
  /**
   * `propose` and `submit` on a follower forward the command to the leader, instead of failing with
   * `NotLeader`. `apply` always forwards. Default: `false`.
   */
  readonly forward?: boolean
  /**
   * How much faster the fastest clock may run than the slowest, as a share from 0 to 1. For `leaseReads`.
   * Default: 0.1.
   */
  readonly maxClockDrift?: number
  /**
   * The longest encoded command, up to `maxAppendBytes`. A longer one fails with `CommandTooLarge`. Default:
   * 1 MiB.
   */
  readonly maxCommandBytes?: number
  /** Bytes of entries in one message, from 1 KiB to 64 MiB. Default: 1 MiB. */
  readonly maxAppendBytes?: number
  /**
   * Messages with entries on their way to one follower, or from a follower to its leader: 1 to 65,536.
   * Default: 256.
   */
  readonly maxInflightMessages?: number
  /**
   * Bytes of entries on their way to one follower, or from a follower to its leader: 1 KiB to 4 GiB. Default:
   * 16 MiB.
   */
  readonly maxInflightBytes?: number
  /**
   * Proposals fail with `Overloaded` while more bytes than this wait at the leader to be saved, committed and
   * applied, or wait here for the leader's answer. A follower with more than this left to apply stops
   * acknowledging. From 1 KiB to 4 GiB. Default: 64 MiB.
   */
  readonly maxUncommittedBytes?: number
  /** The most memory that is allocated at once for proposals, 64 KiB to 1 GiB. Default: 64 MiB. */
  readonly slabBytes?: number
  /**
   * Takes a snapshot after this many applied entries, 1 or more. Default: 1,000,000. Without this option and
   * `snapshotBytes`, a reducer's snapshot also waits until the log is larger than the last one.
   */
  readonly snapshotEntries?: number
  /** Takes a snapshot after this many bytes of applied entries, 1 or more. Default: 64 MiB; 4 MiB for a durable machine. */
  readonly snapshotBytes?: number
  /**
   * Keeps this many bytes of the log before a snapshot, for followers that are a little behind. Default: 16
   * MiB.
   */
  readonly snapshotTailBytes?: number
  /**
   * How far a consumer of `consume` may fall behind and still hold back compaction, in bytes of the log, which is in
   * memory. A batch counts with 256 bytes more. Beyond it the consumer fails with `ConsumerBehind`. Default: 128 MiB.
   */
  readonly maxConsumerLagBytes?: number
  /**
   * Emits whether this server is short of memory or of disk space. The leader's `status$` then names it in `full`, so
   * that your program can refuse what needs more. Default: never.
   */
  readonly full$?: Observable<boolean>
  /**
   * Client sessions that the cluster remembers, 1 to 1,000,000. When this server opens another, the least
   * recently used one goes. Default: 10,000.
   */
  readonly maxSessions?: number
  /**
   * Proposals of this server without a known outcome, 1 to 1,000,000; beyond that, a proposal fails with
   * `Overloaded`. The cluster remembers as many results for this server. Default: 65,536.
   */
  readonly maxOpenProposals?: number
  /**
   * Queries of this server that wait, 1 to 1,000,000; beyond that, a query fails with `Overloaded`. Default:
   * 65,536.
   */
  readonly maxOpenQueries?: number
  /**
   * A session that this server opened ends after this many entries without a use, 1 or more. Default:
   * 100,000,000.
   */
  readonly sessionEntries?: number
  /**
   * **Same.** Compares the `fingerprint` of the state machines after this many entries, 1 or more. Default:
   * 1,024.
   */
  readonly fingerprintEntries?: number
  /**
   * The leader calls `upgrade()` as soon as all voters have its machine's version. **Then there is no way back to the
   * older code.** Default: `false`.
   */
  readonly autoUpgrade?: boolean
  /**
   * **Same.** Indexes of commands or upgrades that fail with `EntryFailed` instead of running: the way past an entry that
   * stops every server. `'find'` logs the index of each entry before it runs. Default: none.
   */
  readonly failEntries?: readonly number[] | 'find'
  /** `propose` and `apply` fail with `Timeout` after this time; `Infinity` for never. Default: 5,000. */
  readonly proposeTimeout?: number
  /**
   * `query` fails with `Timeout`, `NotLeader` or `NotCaughtUp` after this time; `Infinity` for never.
   * Default: 5,000.
   */
  readonly queryTimeout?: number
  /**
   * Receives every notice. With `false`, notices are in `trace$` only. Default: prints each warning once to
   * `stderr`, such as a full disk or no leader.
   */
  readonly log?: false | ((notice: Notice) => void)
  /**
   * `true` stops the node with `ImpureReducer` if `apply` is not pure. Use it in tests: it freezes state and
   * commands, and applies the first command of each run twice. Default: warns if `apply` changes its state in
   * place, except with `NODE_ENV=production`. `false` turns that off.
   *
   * With `true`, an unknown option of the node or of its methods throws `ConfigError`. Otherwise it gives a warning.
   */
  readonly strict?: boolean
  /** Random numbers from 0 to below 1. Replace it in tests, to repeat a run. Default: `Math.random`. */
  readonly random?: () => number
  /**
   * The time that a leader writes into the log for a machine with `clock`, in milliseconds since 1970. Default:
   * `Date.now`, or the time of `scheduler` if you set one.
   */
  readonly now?: () => number
  /**
   * Runs the end of a turn, where events that arrived together are reduced together. Default: a microtask, or
   * `asapScheduler` if `scheduler` is set, because virtual time runs that too.
   */
  readonly turnScheduler?: SchedulerLike
  /** @deprecated Use `turnScheduler`. */
  readonly turns?: SchedulerLike
  /**
   * All timers, on a clock in milliseconds that never jumps. Replace it in tests with virtual time. Default:
   * the monotonic clock.
   */
  readonly scheduler?: SchedulerLike
}

/** The options of `raft()` for a state machine with a database of its own. */
export interface DurableRaftOptions<C, R, Q = never, A = never> extends Omit<
  RaftOptions<never, C, R, Q, A>,
  'machine'
> {
  readonly machine: DurableMachine<C, R, Q, A>
}
