import {
  catchError,
  defer,
  EMPTY,
  filter,
  interval,
  map,
  merge,
  of,
  repeat,
  startWith,
  switchMap,
  tap,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import {
  isRaftError,
  NoState,
  NotLeader,
  Timeout,
  type Outcome,
  type RaftError,
} from '../../../lib/protocol/errors.ts'
import type { Members } from '../../../lib/protocol/types.ts'
import type { Leader, RaftNode } from '../../../lib/types/node.ts'
import type { Refusal } from './checks.ts'
import type { ClientHandlerOptions } from './handlerOptions.ts'
import { CONFIRM_MS } from './liveAnswers.ts'
import type { ClientRequest } from './requestTable.ts'

type Node = Pick<RaftNode<never, never>, 'id' | 'leader$' | 'members$' | 'readIndex' | 'tools'>

/**
 * - `leader`: `leaderInfo` has changed.
 * - `stalled`: this server cannot keep up with the cluster. It comes again for as long as that lasts.
 * - `witness`: this server has become a witness, so its greetings are out of date.
 */
export type RoleChange = 'leader' | 'stalled' | 'witness'

/** Knows which requests this server can serve at the moment. */
export class ServerRole {
  leads = false
  forwards = false
  #leader: Leader | undefined
  #members: Members | undefined
  #isWitness = false
  #isStalled = false

  constructor(
    private readonly node: Node,
    private readonly options: Pick<ClientHandlerOptions<never, never>, 'forward' | 'addressOf'>,
    private readonly scheduler: SchedulerLike,
  ) {}

  /** A stalled server names no leader, so that clients of every release prefer another. */
  get leaderInfo(): Leader & { readonly address: string } {
    const leader = this.#isStalled ? undefined : this.#leader
    const address = leader && this.#members && this.options.addressOf?.(leader.id, this.#members)
    return { id: '', term: 0, ...leader, address: address ?? '' }
  }

  get canServe(): boolean {
    return this.#leader !== undefined && !this.#isStalled && !this.#isWitness
  }

  /** Keeps this object up to date while it is subscribed to. `isNeeded`: whether a client waits for anything. */
  track(isNeeded: () => boolean): Observable<RoleChange> {
    return merge(
      this.node.members$.pipe(switchMap((members) => this.#onMembers(members))),
      this.node.leader$.pipe(switchMap((leader) => this.#onLeader(leader, isNeeded))),
    )
  }

  /** Decides before any check of the application, which may assume a leader or a state. */
  refusalOf({ row }: ClientRequest): Refusal {
    if (row.needs !== 'command') return this.#isWitness ? new NoState(this.#leader?.id) : undefined
    if (this.#isStalled) return this.stallError('none')
    return this.leads || this.forwards ? undefined : new NotLeader(this.#leader?.id)
  }

  readonly stallError = (outcome: Outcome): RaftError => {
    const reason =
      this.#leader === undefined
        ? 'no leader is known'
        : `${this.node.id} lags behind the leader ${this.#leader.id}, or cannot reach it`
    return outcome === 'none'
      ? new NotLeader(undefined, reason)
      : new Timeout(CONFIRM_MS, outcome, reason)
  }

  #onMembers(members: Members): Observable<RoleChange> {
    const { node, options } = this
    const wasWitness = this.#isWitness
    this.#members = members
    this.#isWitness = members.witnesses.includes(node.id)
    this.forwards = !this.#isWitness && options.forward !== false
    return this.#isWitness === wasWitness ? EMPTY : of('witness')
  }

  #onLeader(leader: Leader | undefined, isNeeded: () => boolean): Observable<RoleChange> {
    this.#leader = leader
    this.leads = leader?.id === this.node.id
    this.#isStalled = false
    // A leader without a quorum steps down by itself.
    if (this.leads) return of('leader')
    const isStalled$ =
      leader === undefined
        ? interval(CONFIRM_MS, this.scheduler).pipe(map(() => true))
        : this.#lags(isNeeded)
    return isStalled$.pipe(
      filter((isStalled) => isStalled || this.#isStalled),
      tap((isStalled) => (this.#isStalled = isStalled)),
      map((isStalled) => (isStalled ? 'stalled' : 'leader')),
      startWith('leader' as const),
    )
  }

  /** Heartbeats prove neither that entries arrive nor that the leader hears this server. A read proves both. */
  #lags(isNeeded: () => boolean): Observable<boolean> {
    return defer(() => timer(this.#isStalled ? 0 : CONFIRM_MS, this.scheduler)).pipe(
      filter(() => this.#isStalled || isNeeded()),
      switchMap(() => innerOf(this.node, 'readIndex')({ timeout: CONFIRM_MS })),
      map(() => false),
      catchError((error: unknown) => of(isRaftError(error) && error.code === 'timeout')),
      repeat(),
    )
  }
}
