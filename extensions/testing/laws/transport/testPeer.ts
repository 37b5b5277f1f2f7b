import { Subject, type Subscription } from 'rxjs'
import type { Envelope, Message } from '../../../../lib/protocol/messages.ts'
import type { Notice } from '../../../../lib/protocol/storage.ts'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import type { Transport } from '../../../../lib/types/adapterTypes.ts'
import { eventually } from '../eventually.ts'

/** A running transport, with everything that it emitted. */
export interface TestPeer {
  readonly id: NodeId
  /** Received messages, except the probes of {@link reach}. */
  readonly received: Envelope[]
  /** Received probes, by sender. */
  readonly probes: Map<NodeId, number>
  readonly notices: Notice[]
  /** The transport's error. */
  readonly error: unknown
  readonly isOver: boolean
  send(to: NodeId, ...messages: readonly Message[]): void
  /** The same, with the address of `to`. */
  sendAt(to: NodeId, address: string, ...messages: readonly Message[]): void
  /** Sends envelopes as they are. */
  post(...envelopes: readonly Envelope[]): void
  /** Waits for the first notice with this code. */
  noticed(code: string, about?: RegExp): Promise<Notice>
  stop(): void
}

class RunningPeer implements TestPeer {
  readonly received: Envelope[] = []
  readonly probes = new Map<NodeId, number>()
  readonly notices: Notice[] = []
  error: unknown
  isOver = false
  readonly #outbound$ = new Subject<Envelope>()
  readonly #subscription: Subscription

  constructor(
    readonly id: NodeId,
    transport: Transport,
    onMessage?: (envelope: Envelope, peer: TestPeer) => void,
  ) {
    this.#subscription = this.#outbound$.pipe(transport).subscribe({
      next: (event) => {
        if ('source' in event) this.notices.push(event)
        else if (isProbe(event.message))
          this.probes.set(event.from, probesFrom(this, event.from) + 1)
        else {
          this.received.push(event)
          onMessage?.(event, this)
        }
      },
      error: (error: unknown) => {
        this.error = error
      },
      complete: () => (this.isOver = true),
    })
  }

  send(to: NodeId, ...messages: readonly Message[]): void {
    for (const message of messages) this.#outbound$.next({ from: this.id, to, message })
  }

  sendAt(to: NodeId, address: string, ...messages: readonly Message[]): void {
    for (const message of messages) this.#outbound$.next({ from: this.id, to, address, message })
  }

  post(...envelopes: readonly Envelope[]): void {
    for (const envelope of envelopes) this.#outbound$.next(envelope)
  }

  noticed(code: string, about = /./): Promise<Notice> {
    const find = (): Notice | undefined =>
      this.notices.find((notice) => notice.code === code && about.test(notice.message))
    return eventually(find, `${this.id} to notice ${code} ${about}`, {
      instead: () => this.notices,
    })
  }

  stop(): void {
    this.#subscription.unsubscribe()
  }
}

export function start(
  id: NodeId,
  transport: Transport,
  onMessage?: (envelope: Envelope, peer: TestPeer) => void,
): TestPeer {
  return new RunningPeer(id, transport, onMessage)
}

export const heartbeat = (round: number, term = 1): Message => ({
  type: 'heartbeat',
  term,
  commit: 0,
  commitTerm: 0,
  round,
})

/** Rounds of the heartbeats from `from`, in order. */
export const roundsFrom = (peer: TestPeer, from: NodeId): number[] =>
  peer.received.flatMap((envelope) =>
    envelope.from === from && envelope.message.type === 'heartbeat' ? [envelope.message.round] : [],
  )

const PROBE = heartbeat(0, 4242)

const isProbe = (message: Message): boolean =>
  message.type === 'heartbeat' && message.round === 0 && message.term === PROBE.term

const probesFrom = (peer: TestPeer, from: NodeId): number => peer.probes.get(from) ?? 0

/** Sends probes until each server has received two from the other. Then their connection is stable. */
export async function meet(x: TestPeer, y: TestPeer): Promise<void> {
  for (let i = 0; i < 2; i++) {
    await reach(x, y)
    await reach(y, x)
  }
}

/** Sends probes until `to` receives one. */
export async function reach(from: TestPeer, to: TestPeer): Promise<void> {
  const before = probesFrom(to, from.id)
  await eventually(() => {
    from.send(to.id, PROBE)
    return probesFrom(to, from.id) > before
  }, `${from.id} to reach ${to.id}`)
}
