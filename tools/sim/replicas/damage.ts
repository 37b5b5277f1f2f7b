import assert from 'node:assert/strict'
import { Subscription } from 'rxjs'
import { inquire } from '../../../extensions/replica/inquiry.ts'
import { healedSaved, refusalOf } from '../../../extensions/replica/rules/damage.ts'
import { newId } from '../../../extensions/replica/rules/profile.ts'
import { idOf, statusOf, type Fleet, type Host, type StartOptions } from './fleet.ts'

/** A reply takes up to 1 s, and tells what the leader has heard in the second before. */
const EVIDENCE_MS = 2_200

export interface Healing {
  readonly host: Host
  /** The id that was set aside. */
  readonly id: string
  readonly at: number
}

/** The fault "damage": a host keeps its data, but cannot start with it. Its starts ask the real rules whether it may heal. */
export class Damages {
  readonly healings: Healing[] = []
  /** Why each host's latest start has not healed. */
  readonly reasons = new Map<Host, string>()
  readonly #damaged = new Set<Host>()
  readonly #asking = new Map<Host, Subscription>()
  /** When a leader last had a quorum without each host. */
  readonly #spareAt = new Map<Host, number>()
  readonly #unproven: Host[] = []

  constructor(private readonly fleet: Fleet) {
    fleet.checkers.push(() => {
      this.#observe()
      assert.equal(this.#unproven[0]?.name, undefined, 'it has healed without a quorum')
    })
  }

  get isAsking(): boolean {
    return this.#asking.size > 0
  }

  has(host: Host): boolean {
    return this.#damaged.has(host)
  }

  add(...hosts: Host[]): void {
    for (const host of hosts.filter(({ saved }) => saved !== undefined)) {
      this.#damaged.add(host)
      this.#observe()
      this.kill(host)
    }
  }

  /** An operator puts the right bytes back, which works only if the host has changed nothing. */
  repair(host: Host): void {
    this.#asking.get(host)?.unsubscribe()
    this.#damaged.delete(host)
  }

  kill(host: Host): void {
    this.#asking.get(host)?.unsubscribe()
    this.fleet.kill(host)
  }

  /** Starts any host, as `replica()` would. */
  start(host: Host, options: StartOptions & { readonly hasFixedId?: boolean } = {}): void {
    if (!this.has(host)) return void this.fleet.start(host, options)
    if (this.#asking.has(host)) return
    const { clock } = this.fleet
    const { isAlone = false, hasFixedId = false } = options
    const identity = host.saved!.belongsTo
    const healedAt = this.healings.filter((it) => it.host === host).map(({ at }) => at)
    const refusal = refusalOf({ isAlone, hasFixedId, identity, healedAt }, clock.now())
    if (refusal !== undefined) return void this.reasons.set(host, refusal)
    const world = this.fleet.worldOf(host, options)
    const { incarnation } = world.settings
    const asking = new Subscription(() => this.#asking.delete(host))
    this.#asking.set(host, asking)
    asking.add(
      inquire(world, identity!, incarnation, clock).subscribe({
        next: (lack) =>
          lack ? this.reasons.set(host, lack) : this.#heal(host, incarnation, identity!),
        complete: () => {
          asking.unsubscribe()
          // The clock cannot run inside one of its own events.
          if (!this.has(host)) queueMicrotask(() => host.node ?? this.fleet.start(host, options))
        },
      }),
    )
  }

  #heal(host: Host, randomHex: string, identity: string): void {
    const at = this.fleet.clock.now()
    this.#observe()
    if (!(at - (this.#spareAt.get(host) ?? -Infinity) <= EVIDENCE_MS)) this.#unproven.push(host)
    this.healings.push({ host, id: idOf(host), at })
    this.reasons.delete(host)
    this.#damaged.delete(host)
    this.fleet.loseDisk(host).saved = healedSaved(newId(host.name, randomHex), identity)
  }

  #observe(): void {
    if (this.#damaged.size === 0) return
    const { running, clock } = this.fleet
    const leaders = running.map(statusOf).filter(({ role }) => role === 'leader')
    for (const host of this.#damaged) {
      const others = running.filter((it) => it !== host && it.saved !== undefined).map(idOf)
      const isQuorum = (voters: readonly string[]): boolean =>
        voters.length === 0 || 2 * voters.filter((id) => others.includes(id)).length > voters.length
      if (leaders.some(({ members }) => isQuorum(members.voters) && isQuorum(members.outgoing)))
        this.#spareAt.set(host, clock.now())
    }
  }
}
