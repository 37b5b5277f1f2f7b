import { Observable } from 'rxjs'
import type { Envelope, Transport } from 'rxraft'
import type { Profile } from '../../../extensions/replica/rules/profile.ts'
import type { Reply } from '../../../extensions/replica/rules/state.ts'
import type { VirtualClock } from '../../simulator/time/virtualClock.ts'

const PROBE_TIMEOUT_MS = 1_000

interface Port {
  readonly id: string
  readonly answer: (probe: Profile) => Profile | undefined
  readonly receive: (envelope: Envelope) => void
  /** The address of each peer with which it has had a connection. */
  readonly connections: Map<string, string>
}

/** Delivers by address, as TCP does: a message to an old address is lost, unless its receiver has connected since. */
export class Network {
  readonly #ports = new Map<string, Port>()
  /** These addresses reach only each other. */
  apart: readonly string[] = []
  /** These addresses have another secret than the rest. */
  otherSecret: readonly string[] = []
  /** These addresses can probe others, and accept nothing. */
  closed: readonly string[] = []
  /** Milliseconds for a probe or a reply. A probe also arrives after its sender has given up. */
  delayOf: (profile: Profile, to: string) => number = () => 2
  probes = 0

  constructor(private readonly clock: VirtualClock) {}

  transport(id: string, address: string, answer: Port['answer']): Transport {
    return (outbound) =>
      new Observable((subscriber) => {
        const connections = new Map<string, string>()
        this.#ports.set(address, { id, answer, connections, receive: (it) => subscriber.next(it) })
        subscriber.add(() => this.#ports.delete(address))
        return outbound.subscribe((envelope) => {
          const port = [connections.get(envelope.to), envelope.address]
            .map((to) => this.#reach(address, to ?? ''))
            .find((it) => it?.id === envelope.to)
          port?.connections.set(id, address)
          if (port !== undefined) this.clock.after(1, () => port.receive(envelope))
        })
      })
  }

  probe(from: string, to: string, own: Profile): Observable<Reply> {
    const { clock } = this
    return new Observable((subscriber) => {
      this.probes++
      clock.after(this.delayOf(own, to), () => {
        if (!this.#ports.has(to)) return subscriber.error(REFUSED)
        if (!this.#sharesSecret(from, to)) return subscriber.error(WRONG_SECRET)
        const profile = this.#reach(from, to)?.answer(own)
        if (profile === undefined) return
        clock.after(this.delayOf(profile, from), () => {
          subscriber.next({ profile, localAddress: from })
          subscriber.complete()
        })
      })
      const timeout = clock.after(PROBE_TIMEOUT_MS, () => subscriber.error(LATE))
      return () => clock.cancel(timeout)
    })
  }

  reaches(from: string, to: string): boolean {
    return this.#reach(from, to) !== undefined
  }

  #reach(from: string, to: string): Port | undefined {
    if (this.closed.includes(to)) return undefined
    const isLinked = this.apart.includes(from) === this.apart.includes(to)
    return isLinked && this.#sharesSecret(from, to) ? this.#ports.get(to) : undefined
  }

  #sharesSecret(from: string, to: string): boolean {
    return this.otherSecret.includes(from) === this.otherSecret.includes(to)
  }
}

const REFUSED = new Error('refused')
const WRONG_SECRET = new Error('the secrets differ')
const LATE = new Error('no answer')
