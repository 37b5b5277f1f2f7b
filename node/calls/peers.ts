import { pipe, tap, type SchedulerLike } from 'rxjs'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import type { Transport } from '../../lib/types/adapterTypes.ts'
import type { Peer } from '../../lib/types/toolTypes.ts'

/** Servers come and go under new names, so the record forgets those that are not connected beyond this number. */
const MAX_PEERS = 1_000

interface Contact {
  isConnected: boolean
  messageAt: Millis
  disconnectedAt: Millis
}

const NO_CONTACT: Contact = { isConnected: false, messageAt: -Infinity, disconnectedAt: -Infinity }

/** The one record of which servers this one reaches. Each reader has its own limit for silence. */
export class Peers {
  readonly #contacts = new Map<NodeId, Contact>()
  #hasConnections = false

  constructor(private readonly clock: Pick<SchedulerLike, 'now'>) {}

  /** Returns the same transport, and records what it emits. */
  track(transport: Transport): Transport {
    return pipe(
      transport,
      tap((event) => this.#record(event)),
    )
  }

  readonly connected = (): readonly NodeId[] | undefined =>
    this.#hasConnections
      ? [...this.#contacts].flatMap(([id, { isConnected }]) => (isConnected ? [id] : []))
      : undefined

  readonly peer = (id: NodeId): Peer => {
    const { isConnected, messageAt, disconnectedAt } = this.#contacts.get(id) ?? NO_CONTACT
    const now = this.clock.now()
    return {
      isConnected: this.#hasConnections ? isConnected : undefined,
      sinceMessage: now - messageAt,
      sinceContact: isConnected ? 0 : now - Math.max(messageAt, disconnectedAt),
    }
  }

  #record(event: Envelope | Notice): void {
    if (!('code' in event)) return void (this.#contactOf(event.from).messageAt = this.clock.now())
    const { code, peer } = event
    if (code === 'listening' || code === 'peer-connected') this.#hasConnections = true
    if (peer === undefined) return
    if (code === 'peer-connected') this.#contactOf(peer).isConnected = true
    if (code !== 'peer-disconnected' && code !== 'bad-frame') return
    const contact = this.#contacts.get(peer)
    if (contact?.isConnected !== true) return
    contact.isConnected = false
    contact.disconnectedAt = this.clock.now()
  }

  #contactOf(id: NodeId): Contact {
    const known = this.#contacts.get(id)
    if (known !== undefined) return known
    if (this.#contacts.size >= MAX_PEERS) {
      for (const [other, { isConnected }] of this.#contacts) {
        if (!isConnected) this.#contacts.delete(other)
      }
    }
    const contact = { ...NO_CONTACT }
    this.#contacts.set(id, contact)
    return contact
  }
}
