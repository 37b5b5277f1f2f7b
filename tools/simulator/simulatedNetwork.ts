import { Observable } from 'rxjs'
import { InvariantError } from '../../lib/protocol/errors.ts'
import type { Envelope, Message } from '../../lib/protocol/messages.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import type { Transport } from '../../lib/types/adapterTypes.ts'
import type { Prng } from '../../extensions/testing/prng.ts'
import type { VirtualClock } from './time/virtualClock.ts'
import type { NetworkFault } from './faults/faults.ts'

/** Receives events of the network. */
export interface NetworkObserver {
  delivered(envelope: Envelope): void
  /** A message was lost, duplicated, reordered or delayed. */
  disturbed(fault: 'lose' | 'duplicate' | 'reorder' | 'delay' | 'echo' | 'hold'): void
}

/** Returns how long a message takes, in ms. */
export type Latency = (chance: Prng) => Millis

/** A local network: 0.5 ms to 2 ms. */
const lanLatency: Latency = (chance) => chance.between(0.5, 2)

interface Mailbox {
  readonly receive: (inbound: Envelope | Notice) => void
  readonly seesConnections: boolean
}

/** Share of the crashes that a peer does not notice, as when a host loses power. */
const SILENT_CRASHES = 0.25

/**
 * A network in virtual time. Without faults it keeps the order of messages between two servers, like a
 * connection.
 *
 * Messages in flight are lost if a cut begins or if the receiver is down on arrival. Messages of a crashed
 * server still arrive, even at the receiver's next incarnation. A connection would lose them, but the
 * protocol has to tolerate them.
 */
export class SimulatedNetwork {
  readonly #mailboxes = new Map<NodeId, Mailbox>()
  readonly #cuts = new Set<string>()
  /** Arrival time of the last message, by direction. */
  readonly #arrivals = new Map<string, Millis>()
  #loss = 0
  #duplication = 0
  #reordering = 0
  #delay: Millis = 0
  #repetition = { rate: 0, ms: 0 }
  /** Messages that wait at the end of a held direction, in order. */
  readonly #heldMessages = new Map<string, Envelope[]>()

  constructor(
    private readonly ids: readonly NodeId[],
    private readonly clock: VirtualClock,
    private readonly chance: Prng,
    private readonly observer: NetworkObserver,
    private readonly latency: Latency = lanLatency,
  ) {}

  /**
   * Returns the transport of a server, which receives its messages through `deliver`. With
   * `seesConnections`, it reports the peers that leave and join, as TCP does.
   */
  join(id: NodeId, deliver: (run: () => void) => void, seesConnections = false): Transport {
    return (outbound) =>
      new Observable<Envelope | Notice>((subscriber) => {
        const receive = (inbound: Envelope | Notice): void =>
          deliver(() => subscriber.next(inbound))
        this.#announce(id, 'peer-connected')
        this.#mailboxes.set(id, { receive, seesConnections })
        subscriber.add(() => {
          this.#mailboxes.delete(id)
          this.#announce(id, 'peer-disconnected')
        })
        subscriber.add(
          outbound.subscribe({
            next: ({ address, ...envelope }) => {
              checkAddress(envelope.to, address)
              this.#send({ ...envelope, from: id })
            },
            error: (error: unknown) => subscriber.error(error),
          }),
        )
      })
  }

  inject(fault: NetworkFault): void {
    switch (fault.type) {
      case 'cut':
        this.#cuts.add(directionKey(fault.from, fault.to))
        return
      case 'partition':
      case 'bridge':
      case 'ring':
        return this.#cutAllExcept(openDirections(fault))
      case 'heal':
        return this.#cuts.clear()
      case 'hold': {
        const direction = directionKey(fault.from, fault.to)
        this.#heldMessages.set(direction, this.#heldMessages.get(direction) ?? [])
        return
      }
      case 'release':
        return this.#release(directionKey(fault.from, fault.to))
      case 'lose':
        this.#loss = fault.rate
        return
      case 'duplicate':
        this.#duplication = fault.rate
        return
      case 'reorder':
        this.#reordering = fault.rate
        return
      case 'delay':
        this.#delay = fault.ms
        return
      case 'echo':
        this.#repetition = fault
    }
  }

  releaseAll(): void {
    for (const direction of [...this.#heldMessages.keys()]) this.#release(direction)
  }

  /** A notice may overtake the last messages of a crashed server. */
  #announce(peer: NodeId, code: 'peer-connected' | 'peer-disconnected'): void {
    const notice: Notice = { type: 'notice', source: 'transport', code, message: code, peer }
    for (const [id, mailbox] of this.#mailboxes) {
      if (!mailbox.seesConnections || this.#cuts.has(directionKey(peer, id))) continue
      if (code === 'peer-disconnected' && this.#happens(SILENT_CRASHES)) continue
      this.clock.after(this.latency(this.chance), () => {
        if (this.#mailboxes.get(id) === mailbox) mailbox.receive(notice)
      })
    }
  }

  #release(direction: string): void {
    const held = this.#heldMessages.get(direction) ?? []
    this.#heldMessages.delete(direction)
    for (const envelope of held) this.#arrive(direction, envelope)
  }

  #cutAllExcept(isOpen: (from: NodeId, to: NodeId) => boolean): void {
    this.#cuts.clear()
    for (const from of this.ids) {
      for (const to of this.ids) {
        if (from !== to && !isOpen(from, to)) this.#cuts.add(directionKey(from, to))
      }
    }
  }

  #send(envelope: Envelope): void {
    const direction = directionKey(envelope.from, envelope.to)
    if (this.#cuts.has(direction)) return
    if (this.#happens(this.#loss)) return this.observer.disturbed('lose')
    this.#dispatch(direction, envelope)
    if (this.#happens(this.#repetition.rate)) this.#repeat(direction, envelope)
    if (!this.#happens(this.#duplication)) return
    this.observer.disturbed('duplicate')
    this.#dispatch(direction, envelope)
  }

  #repeat(direction: string, envelope: Envelope): void {
    this.observer.disturbed('echo')
    const again = { ...envelope, message: copy(envelope.message) }
    this.clock.after(this.chance.between(0, this.#repetition.ms), () =>
      this.#arrive(direction, again),
    )
  }

  #dispatch(direction: string, envelope: Envelope): void {
    const arrival = this.clock.now() + this.latency(this.chance) + this.#extraDelay()
    const last = this.#arrivals.get(direction) ?? 0
    const overtakes = arrival < last && this.#happens(this.#reordering)
    if (overtakes) this.observer.disturbed('reorder')
    const at = overtakes ? arrival : Math.max(arrival, last)
    if (at > last) this.#arrivals.set(direction, at)
    const sent = { ...envelope, message: copy(envelope.message) }
    this.clock.at(at, () => this.#arrive(direction, sent))
  }

  #extraDelay(): Millis {
    // A message can overtake another only if that one is delayed.
    const most = Math.max(this.#delay, this.#reordering > 0 ? 10 : 0)
    if (most === 0) return 0
    if (this.#delay > 0) this.observer.disturbed('delay')
    return this.chance.between(0, most)
  }

  #happens(rate: number): boolean {
    return rate > 0 && this.chance.is(rate)
  }

  #arrive(direction: string, envelope: Envelope): void {
    const held = this.#heldMessages.get(direction)
    if (held !== undefined) {
      this.observer.disturbed('hold')
      held.push(envelope)
      return
    }
    const mailbox = this.#mailboxes.get(envelope.to)
    if (mailbox === undefined || this.#cuts.has(direction)) return
    this.observer.delivered(envelope)
    mailbox.receive(envelope)
  }
}

/** The address of a server in this network. */
export const addressOf = (id: NodeId): string => `simulation://${id}`

/** Throws `InvariantError` if a message has the address of another server. */
function checkAddress(to: NodeId, address: string | undefined): void {
  if (address === undefined || address === addressOf(to)) return
  throw new InvariantError(`a message to ${to} has the wrong address, ${address}`)
}

const directionKey = (from: NodeId, to: NodeId): string => `${from}>${to}`

/** Servers must not share objects that can change. Batches never do. */
const copy = (message: Message): Message =>
  message.type === 'append' ? { ...message, batches: [...message.batches] } : { ...message }

/** Returns which directions stay open in a partition. */
function openDirections(
  fault: Extract<NetworkFault, { type: 'partition' | 'bridge' | 'ring' }>,
): (from: NodeId, to: NodeId) => boolean {
  if (fault.type === 'ring') {
    const { order } = fault
    return (from, to) => {
      const apart = Math.abs(order.indexOf(from) - order.indexOf(to))
      return apart === 1 || apart === order.length - 1
    }
  }
  const groupOf = (id: NodeId): number => fault.groups.findIndex((group) => group.includes(id))
  const over = fault.type === 'bridge' ? fault.over : undefined
  return (from, to) => from === over || to === over || groupOf(from) === groupOf(to)
}
