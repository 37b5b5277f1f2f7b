import type { Observable } from 'rxjs'
import type { AwaitableCalls, NodePromises, ProposalResult, ReadOptions } from './awaitable.ts'
import type { AsTypes, Call, Checked, DeclaredIn, IfTyped, MachineTypes } from './calls.ts'
import type { HasCalls, ResultFor, TypesOf } from './calls.ts'
import type { Applied, ApplyOptions, ProposalProgress, ProposeOptions } from './node.ts'
import type { QueryOptions, RaftNode, SubmitObserver, SubmitOptions } from './node.ts'
import type { CommitWithResult, ConsumeOptions, Feed, FollowedCommit } from './streams.ts'
import type { FollowEvent, FollowOptions } from './streams.ts'

type AppliedBy<C extends Call> = C extends unknown ? Applied<C['logged'], C['result']> : never
type ConsumedBy<C extends Call> = C extends unknown
  ? CommitWithResult<C['logged'], C['result']>
  : never

/** The members of a node, or of a part, whose types depend on the `type` of a command or query. */
export interface TypedCalls<S, C extends Call, Q extends Call> extends HasCalls<C, Q> {
  /**
   * Applies a command once and resolves with its result: see {@link RaftNode.apply}. Also rejects with `InvalidCommand`.
   *
   * @group Everyday
   */
  apply<G extends C['input']>(
    command: Checked<G, C['input']>,
    options?: ApplyOptions,
  ): Promise<ResultFor<C, G>>
  /**
   * Asks the state machine, and resolves with its result.
   *
   * @group Everyday
   */
  read<G extends Q['input']>(
    query: Checked<G, Q['input']>,
    options?: ReadOptions,
  ): Promise<ResultFor<Q, G>>
  /**
   * Every applied command once, in order: see {@link RaftNode.commits$}. `ofType` picks those of one type.
   *
   * @group Everyday
   */
  readonly commits$: Observable<AppliedBy<C>>
  /**
   * Emits the result of a query, and then each one that differs: see {@link RaftNode.liveQuery}.
   *
   * @group Everyday
   */
  liveQuery<G extends Q['input']>(
    query: Checked<G, Q['input']>,
    isEqual?: (a: ResultFor<Q, G>, b: ResultFor<Q, G>) => boolean,
  ): Observable<ResultFor<Q, G>>
  /**
   * Emits a reset with the result of the query, and then each later command: see {@link RaftNode.follow}.
   *
   * @group Everyday
   */
  follow<G extends Q['input']>(
    options: FollowOptions & { readonly query: Checked<G, Q['input']> },
  ): Feed<FollowEvent<ResultFor<Q, G>, C['logged']>>
  /** Emits a reset with the state, and then each later command. */
  follow(options?: FollowOptions): Feed<FollowEvent<S, C['logged']>>
  /**
   * Handles each command with its result at least once: see {@link RaftNode.consume}. `hasType` narrows both.
   *
   * @group Everyday
   */
  consume(
    name: string,
    handle: (commit: ConsumedBy<C>) => unknown,
    options: ConsumeOptions & { readonly results: true },
  ): Observable<ConsumedBy<C>>
  /** Handles each command at least once in the cluster, in order. */
  consume(
    name: string,
    handle: (commit: FollowedCommit<C['logged']>) => unknown,
    options: ConsumeOptions,
  ): Observable<FollowedCommit<C['logged']>>
  /**
   * Proposes a command and emits how far it has come: see {@link RaftNode.propose}. Cold.
   *
   * @group Low level
   */
  propose<G extends C['input']>(
    command: Checked<G, C['input']>,
    options?: ProposeOptions,
  ): Observable<ProposalProgress<ResultFor<C, G>>>
  /**
   * Asks the state machine and emits its result: see {@link RaftNode.query}. Cold.
   *
   * @group Low level
   */
  query<G extends Q['input']>(
    query: Checked<G, Q['input']>,
    options?: QueryOptions,
  ): Observable<ResultFor<Q, G>>
}

/** The node of a defined machine: a {@link RaftNode} that knows the result of each command and query. */
export interface TypedNode<S, C extends Call, Q extends Call>
  extends
    TypedCalls<S, C, Q>,
    Omit<
      RaftNode<C['input'] | C['logged'], C['result'], Q['input'], Q['result'], S>,
      keyof TypedCalls<S, C, Q> | 'submit' | 'history'
    >,
    Pick<RaftNode<C['logged'], C['result']>, 'history'> {
  /**
   * Proposes a command and calls the observer: see {@link RaftNode.submit}.
   *
   * @group Low level
   */
  submit<G extends C['input']>(
    command: Checked<G, C['input']>,
    observer: SubmitObserver<NoInfer<ResultFor<C, G>>>,
    options?: SubmitOptions,
  ): void
  /**
   * Each other cold call with one answer, as a promise: `await node.promises.upgrade()`.
   *
   * @group Operating
   */
  readonly promises: TypedPromises<C>
}

/** The promises of a node whose machine is defined. */
export interface TypedPromises<C extends Call> extends Omit<NodePromises<never, never>, 'propose'> {
  /** Like `apply`, but with the position in the log: see {@link NodePromises.propose}. */
  propose<G extends C['input']>(
    command: Checked<G, C['input']>,
    options?: ProposeOptions,
  ): Promise<ProposalResult<ResultFor<C, G>>>
}

/** The members that the handle of `rxraft/thread` lacks: they need the state or the steps themselves. */
export type ThreadOnly = 'select' | 'state$' | 'trace$' | 'connect'

type NodeWith<T extends MachineTypes> = TypedNode<T['state'], T['commands'], T['queries']>

/** What `raft()` returns: `T` has the types of a defined machine, and the other parameters those of a plain one. */
export type NodeFor<T, C, R, Q, A, S> = IfTyped<
  T,
  NodeWith<AsTypes<T>>,
  RaftNode<C, R, Q, A, S> & AwaitableCalls<C, R, Q, A>
>

/**
 * The node of a machine, from `raft()`, `replica()` or `cluster()`.
 *
 * ```ts
 * constructor(private readonly node: NodeOf<typeof bank>) {}
 * ```
 */
export type NodeOf<M> = NodeFor<
  IfTyped<DeclaredIn<M>, TypesOf<M>, unknown>,
  TypesOf<M>['commands']['input'],
  TypesOf<M>['commands']['result'],
  TypesOf<M>['queries']['input'],
  TypesOf<M>['queries']['result'],
  TypesOf<M>['state']
>
