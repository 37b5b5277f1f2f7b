import type { SchedulerLike, Subscription } from 'rxjs'
import { leaderOf, type State } from '../../lib/state.ts'
import type { Notice } from '../../lib/storage.ts'
import type { Step } from '../../lib/turn.ts'
import type { Millis, NodeId } from '../../lib/types.ts'

/**
 * Writes a notice when no leader is known for `timeout` ms, with the voters that this server does not hear. Writes
 * another when there is a leader again.
 */
export class LeaderWatch {
  readonly #receivedFrom = new Set<NodeId>()
  #state: State | undefined
  #timer: Subscription | undefined
  #hasNoticed = false

  constructor(
    private readonly notice: (notice: Notice) => void,
    private readonly timeout: Millis,
    private readonly scheduler: SchedulerLike,
  ) {}

  onStep({ state, events }: Pick<Step, 'state' | 'events'>): void {
    if (!state.disk.isLoaded) return
    const leader = leaderOf(state)
    if (leader !== undefined) return this.#onLeader(leader, state)
    this.#state = state
    for (const event of events)
      if (event.type === 'received') this.#receivedFrom.add(event.envelope.from)
    this.#timer ??= this.scheduler.schedule(() => this.#onTimeout(), this.timeout)
  }

  stop(): void {
    this.#timer?.unsubscribe()
  }

  #onTimeout(): void {
    this.#hasNoticed = true
    const message = describeNoLeader(this.#state!, this.#receivedFrom, this.timeout)
    this.notice({ type: 'notice', source: 'engine', code: 'no-leader', message })
  }

  #onLeader(leader: NodeId, { term }: State): void {
    if (this.#timer === undefined) return
    this.#timer.unsubscribe()
    // The state has a log, which must not outlive its compaction.
    this.#timer = this.#state = undefined
    this.#receivedFrom.clear()
    if (!this.#hasNoticed) return
    this.#hasNoticed = false
    const message = `${leader} leads in term ${term}`
    this.notice({ type: 'notice', source: 'engine', code: 'leader-known', message })
  }
}

function describeNoLeader(
  { config: { id }, members }: State,
  receivedFrom: ReadonlySet<NodeId>,
  timeout: Millis,
): string {
  const since = `no leader for ${timeout / 1000} s`
  const voters = [...new Set([...members.voters, ...members.outgoing])].sort()
  if (voters.length === 0) {
    return `${since}: this server is in no cluster yet. Add it at the leader, with node.change({ voters: ['${id}'] })`
  }
  const missing = voters.filter((voter) => voter !== id && !receivedFrom.has(voter))
  const hears = `${since}: this server hears ${voters.length - missing.length} of ${voters.length} voters`
  return missing.length === 0
    ? `${hears}, and none is elected. Do all of them have the same option \`members\`?`
    : `${hears}, missing ${missing.join(', ')}. Start them, or check the network between them`
}
