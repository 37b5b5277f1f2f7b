import type { ObservableInput, SchedulerLike } from 'rxjs'
import type { NetworkOptions } from '../../adapters/transport/memory.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'
import type { RaftOptions } from '../../lib/options/options.ts'

/** Options that the cluster sets for each server itself. */
type Own = 'id' | 'members' | 'initialMembers$' | 'storage' | 'transport' | 'random'

/** Options of a cluster: those of `raft()` and of the memory network, and faults of servers. */
export interface ClusterOptions<S, C, R, Q = never, A = never>
  extends Omit<RaftOptions<S, C, R, Q, A>, Own>, Omit<NetworkOptions, 'scheduler'> {
  /** Ids of the initial members. `cluster(3, { … })` calls them `a`, `b`, `c`. */
  readonly ids: readonly NodeId[]
  /** Ids of servers that run, but are no members until a change adds them. Default: none. */
  readonly joining?: readonly NodeId[]
  /**
   * Returns the storage of a server. Called once per server, so that it finds its data after a restart.
   * Default: `memory()`.
   */
  readonly storage?: (id: NodeId) => Storage
  /** Crashes a server whenever its id is emitted. */
  readonly crash$?: ObservableInput<NodeId>
  /** Restarts a server that has crashed, failed or stopped, with its disk, whenever its id is emitted. */
  readonly restart$?: ObservableInput<NodeId>
  /** Seed of all random numbers. In virtual time, equal seeds give equal runs. Default: 1. */
  readonly seed?: number
  /** Returns the random numbers of a server, from 0 to 1 (excluded). Default: drawn from `seed`. */
  readonly random?: (id: NodeId) => () => number
  /**
   * Clock for timers, turns and the network. Pass the same one to your own links and storages. Default:
   * virtual time inside `testScheduler.run()`, real time elsewhere.
   */
  readonly scheduler?: SchedulerLike
}

/** Options of a cluster that is given by its size. All have defaults. */
export type SizedOptions<S, C, R, Q = never, A = never> = Omit<ClusterOptions<S, C, R, Q, A>, 'ids'>

/** In place of one machine for all servers. */
export interface MachinePerStart<M> {
  /** Returns the machine for each start of a server. `restarts` is 0 at the first one. */
  readonly machine: (id: NodeId, restarts: number) => M
}
