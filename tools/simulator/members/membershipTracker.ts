import { nextConfiguration } from '../../../lib/protocol/members.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type {
  Identity,
  Members,
  Millis,
  NodeId,
  MembershipChange,
  Term,
} from '../../../lib/protocol/types.ts'
import { hasFullServerInMajorities } from './witnesses.ts'

/** Configurations that a server knows. */
interface ServerView {
  readonly configurations: readonly Members[]
  /** The newest configuration that the server knows to be committed. */
  readonly committed: Members | undefined
}

/** Voters, whose majority is needed, and learners. */
type VoterGroup = Pick<Members, 'voters' | 'learners'>

/**
 * Tracks the members from outside, and which servers may become members. So no fault and no change can
 * destroy the quorum for good.
 */
export class MembershipTracker {
  /** The longest election timeout of any server. */
  electionTimeout: Millis = 0
  /** The longest grace of any server. */
  grace: Millis = 0
  readonly #known = new Map<NodeId, ServerView>()
  readonly #changes = new Set<MembershipChange>()
  #identity: string | undefined
  #leader: { readonly term: Term; readonly members: Members } | undefined

  /** Updates what is known of a server's configurations. */
  onStep(id: NodeId, state: State): void {
    const { configurations, commitIndex, role, term, members, config, cluster } = state
    if (role.type === 'leader' && term >= (this.#leader?.term ?? 0)) {
      this.#leader = { term, members }
      this.#identity = cluster.identity.id
    }
    this.electionTimeout = config.electionTimeoutMax
    this.grace = Math.max(this.grace, config.grace ?? 0)
    const known = this.#known.get(id)
    const committed = configurations.findLast(({ index }) => index <= commitIndex)
    if (known?.configurations === configurations && known.committed === committed) return
    this.#known.set(id, { configurations, committed })
  }

  /** Notes a pending change. Call the returned function when it is decided. */
  addChange(change: MembershipChange): () => void {
    this.#changes.add(change)
    return () => this.#changes.delete(change)
  }

  /** The members, as the last leader knows them. */
  get members(): Members | undefined {
    return this.#leader?.members
  }

  /** Whether a disk has the log of another cluster. Its server may refuse to vote then. */
  isForeign(identity: Identity | undefined): boolean {
    return identity?.id !== undefined && identity.id !== this.#identity
  }

  isMember(id: NodeId): boolean {
    const { voters = [], outgoing = [], learners = [] } = this.members ?? {}
    return [...voters, ...outgoing, ...learners].includes(id)
  }

  /**
   * Whether a majority of intact servers remains, whatever happens to the pending changes and to this one. It
   * must also include a full server with all committed entries.
   */
  survives(
    isSound: (id: NodeId) => boolean,
    witnesses: ReadonlySet<NodeId>,
    change?: MembershipChange,
  ): boolean {
    const changes = change === undefined ? [...this.#changes] : [...this.#changes, change]
    const groups = new Map<string, VoterGroup>()
    const add = (group: VoterGroup): void => void groups.set(group.voters.join(' '), group)
    for (const group of this.#possibleGroups()) add(group)
    // Changes may take effect in any order.
    for (let i = 0; i < changes.length; i++) {
      for (const group of [...groups.values()]) {
        for (const next of changes) {
          const target = nextConfiguration({ ...NO_MEMBERS, ...group }, next)
          if (target.voters.length > 0) add(target)
        }
      }
    }
    return [...groups.values()].every(
      ({ voters }) =>
        voters.filter(isSound).length * 2 > voters.length &&
        (witnesses.size === 0 ||
          hasFullServerInMajorities(voters, witnesses, (id) => !isSound(id))),
    )
  }

  /** Configurations that are committed or may still be. */
  #possibleGroups(): VoterGroup[] {
    const all = [...this.#known.values()]
    const floor = Math.max(...all.map(({ committed }) => committed?.index ?? 0))
    return all
      .flatMap(({ configurations }) => configurations)
      .filter(({ index, voters }) => index >= floor && voters.length > 0)
      .flatMap(({ voters, outgoing, learners }) =>
        outgoing.length > 0
          ? [
              { voters, learners },
              { voters: outgoing, learners },
            ]
          : [{ voters, learners }],
      )
  }
}

const NO_MEMBERS: Members = {
  index: 0,
  voters: [],
  outgoing: [],
  learners: [],
  witnesses: [],
  addresses: {},
}
