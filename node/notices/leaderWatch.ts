import type { SchedulerLike, Subscription } from 'rxjs'
import { leaderOf, type State } from '../../lib/protocol/state.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import type { Peer } from '../../lib/types/toolTypes.ts'
import { leaderless } from './whyLeaderless.ts'

/**
 * Writes a notice when no leader is known for `timeout` ms, with the voters that this server does not hear. Writes
 * another when there is a leader again.
 */
export class LeaderWatch {
  #state: State | undefined
  #timer: Subscription | undefined
  #hasNoticed = false

  constructor(
    private readonly notice: (code: string, message: string) => void,
    private readonly peer: (id: NodeId) => Peer,
    private readonly timeout: Millis,
    private readonly scheduler: SchedulerLike,
  ) {}

  onState(state: State): void {
    if (!state.disk.isLoaded) return
    const leader = leaderOf(state)
    if (leader !== undefined) return this.#onLeader(leader, state)
    this.#state = state
    this.#timer ??= this.scheduler.schedule(() => this.#onTimeout(), this.timeout)
  }

  stop(): void {
    this.#timer?.unsubscribe()
  }

  #onTimeout(): void {
    this.#hasNoticed = true
    const { config, members } = this.#state!
    // A frozen server keeps its connection, so only messages count.
    const isHeard = (id: NodeId): boolean => this.peer(id).sinceMessage < this.timeout
    const { reason, remedy } = leaderless(config.id, members, isHeard)
    this.notice('no-leader', `no leader for ${this.timeout / 1000} s: ${reason}. ${remedy}`)
  }

  #onLeader(leader: NodeId, { term }: State): void {
    if (this.#timer === undefined) return
    this.#timer.unsubscribe()
    // The state has a log, which must not outlive its compaction.
    this.#timer = this.#state = undefined
    if (!this.#hasNoticed) return
    this.#hasNoticed = false
    this.notice('leader-known', `${leader} leads in term ${term}`)
  }
}
