import type { NodeId, NodeTools, Step } from 'rxraft'
import type { AnyNode } from '../anyNode.ts'
import { listedMembers } from '../memberList.ts'

/** What this server knows about another one. */
export interface Contact {
  readonly id: NodeId
  /** Milliseconds since the last message: 0 while connected, `null` if there was none yet. */
  readonly lastContact: number | null
  /** Number of log entries that the other server lacks. Only the leader knows it. */
  readonly lag?: number
}

/** Milliseconds without a message after which a server counts as unreachable. */
const CONTACT_TIMEOUT = 3_000

/** The node's record of peers, as `/status` shows it. */
export class Contacts {
  readonly #tools: Pick<NodeTools, 'peer'>
  #state: Step['state'] | undefined

  constructor(node: Pick<AnyNode, 'trace$'> & { readonly tools: Pick<NodeTools, 'peer'> }) {
    this.#tools = node.tools
    node.trace$.subscribe({
      next: (trace) => void (trace.type === 'step' && (this.#state = trace.step.state)),
      error: () => undefined,
    })
  }

  /** Whether this server has contact with another one. */
  readonly isReachable = (id: NodeId): boolean =>
    this.#tools.peer(id).sinceContact < CONTACT_TIMEOUT

  /** All other servers of the cluster. */
  all(): readonly Contact[] {
    if (this.#state === undefined) return []
    const { config, members } = this.#state
    const others = listedMembers(members).filter(({ id }) => id !== config.id)
    return others.map(({ id }) => this.#contactOf(id))
  }

  #contactOf(id: NodeId): Contact {
    const { sinceContact } = this.#tools.peer(id)
    const lastContact = sinceContact === Infinity ? null : Math.round(sinceContact)
    return { id, lastContact, ...this.#lagOf(id) }
  }

  #lagOf(id: NodeId): Pick<Contact, 'lag'> {
    if (this.#state?.role.type !== 'leader') return {}
    const match = this.#state.role.progress.find((progress) => progress.id === id)?.match
    return match === undefined ? {} : { lag: Math.max(0, this.#state.log.lastIndex - match) }
  }
}
