import type { ResourceLimits } from 'node:worker_threads'
import type { Codec, Machine, ThreadOnly } from 'rxraft'
import type { ReplicaNode, ReplicaOf } from 'rxraft/replica'

export type AnyMachine = Machine<unknown, unknown, unknown, unknown, unknown>

/** The handle of a replica in a thread: `ReplicaOf` without `select`, `state$`, `trace$` and `connect`. */
export type ThreadOf<M> = Omit<ReplicaOf<M>, ThreadOnly>

/** Options of `startThread`. Those of the replica belong to `exposeReplica`. */
export interface ThreadOptions {
  /** As for `replica()`. A function runs in the application. Default: `false`; with `sameHost`, `true` unless your code listens for the signal. */
  readonly handleSignals?:
    boolean | ((node: Pick<ReplicaNode<never, never>, 'leave' | 'stop'>) => PromiseLike<unknown>)
  /** Milliseconds for which the application may block. Then the node pauses with it, so that others take over its work. Default: 10,000. */
  readonly hangTimeout?: number
  /** What the module gets as `workerData` of `node:worker_threads`. Default: none. */
  readonly workerData?: unknown
  /** As for a `Worker`. Default: a heap as large as that of the application, with 24 MiB for new objects. */
  readonly resourceLimits?: ResourceLimits
  /** Your own classes of errors, so that `instanceof` works on what the machine throws. Default: none. */
  readonly errors?: readonly (abstract new (...values: never[]) => Error)[]
  /** Required if the replica has the option `codec`: the same one. Default: MessagePack. */
  readonly codec?: Codec<unknown>
  /** Has no effect: give `strict` to `exposeReplica`. */
  readonly strict?: boolean
}
