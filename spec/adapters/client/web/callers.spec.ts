// @module-tag search
import type { Observable } from 'rxjs'
import { expect, it } from 'vitest'
import type { RaftError } from 'rxraft'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import { releaseUnless } from '../../../support/releaseTier.ts'
import { append, appended, evictSessions } from './appends.ts'
import { IDS, PATHS, VirtualSite } from './virtualSite.ts'
import { seedsOf } from '../../../support/searches.ts'

const MAX_SESSIONS = 6
const SEEDS = seedsOf(150)

/** With this seed, a session expires while a refused command has a number in it. */
const REFUSED_AT_EXPIRY = 37

interface Call {
  readonly number: number
  readonly caller: number
  readonly proposal$: Observable<unknown>
  /** A retry is a later call, so the command has two places in the order. */
  isRetried?: true
  end?: 'applied' | 'unsubscribed' | RaftError
}

/** Clients that give up and retry calls, while servers refuse, links stall, dead connections deliver late, and sessions expire. */
class Simulation {
  readonly calls: Call[] = []
  readonly #clients

  constructor(
    private readonly site: VirtualSite,
    private readonly random: () => number,
  ) {
    this.#clients = [site.client(), site.client()]
  }

  call(): void {
    const [number, caller] = [this.calls.length + 1, this.#below(this.#clients.length)]
    const timeout = this.#oneOf([300, 3_000, 60_000])
    const proposal$ = this.#clients[caller]!.propose(append(number), { timeout })
    const call: Call = { number, caller, proposal$ }
    this.calls.push(call)
    this.#subscribe(call)
  }

  fault(): void {
    const { site } = this
    const id = this.#oneOf(IDS)
    const later = (ms: number, action: () => void) => site.clock.after(this.#below(ms), action)
    const stall = () => site.dials.forEach((dial) => later(20_000, dial.stall()))
    const deafen = () => {
      site.deaf.add(id)
      later(200, () => evictSessions(site, this.#oneOf([0, MAX_SESSIONS])))
      later(1_500, () => site.deaf.delete(id))
    }
    this.#oneOf([
      stall,
      stall,
      deafen,
      deafen,
      () => evictSessions(site, MAX_SESSIONS),
      () => this.#oneOf(site.dials).cut(),
      () =>
        site.running
          .get(site.leader)!
          .node.transfer()
          .subscribe({ error: () => undefined }),
    ])()
  }

  #subscribe(call: Call): void {
    const { clock } = this.site
    const subscription = call.proposal$.subscribe({
      next: () => (call.end = 'applied'),
      error: (error: unknown) => {
        call.end = error as RaftError
        if (this.random() > 0.2) return
        clock.after(this.#below(8_000), () => {
          delete call.end
          call.isRetried = true
          this.#subscribe(call)
        })
      },
    })
    if (this.random() > 0.3) return
    clock.after(this.#below(300), () => {
      if (!subscription.closed) call.end = 'unsubscribed'
      subscription.unsubscribe()
    })
  }

  #below(limit: number): number {
    return Math.floor(this.random() * limit)
  }

  #oneOf<T>(all: readonly T[]): T {
    return all[this.#below(all.length)]!
  }
}

for (const [i, seed] of SEEDS.entries()) {
  const [name, path] = Object.entries(PATHS)[seed % 3]!
  const title = `commands are applied once, in order and as their callers are told, through ${name}, seed ${seed}`
  it(title, releaseUnless(i < 3 || seed === REFUSED_AT_EXPIRY), async () => {
    // With every second seed, refusals cross later commands on their way.
    const isCrowded = seed % 2 === 1
    const options = isCrowded ? { maxRequests: 2 } : {}
    const site = await VirtualSite.open(path, options, seed, { maxSessions: MAX_SESSIONS })
    if (isCrowded) site.speed = { ...site.speed, roundTrip: 200 }
    const random = seeded(seed)
    const simulation = new Simulation(site, random)
    for (let step = 0; step < 200; step++) {
      if (step > 5 && random() < 0.06) simulation.fault()
      do simulation.call()
      while (random() < 0.3)
      await site.pass(random() * 300)
    }
    await site.pass(22_000)
    const { calls } = simulation
    await site.until(() => calls.every(({ end }) => end !== undefined))

    const log = appended(site)
    expect(log.length).toBeGreaterThan(10)
    expect(log).toEqual([...new Set(log)])
    const isInLog = ({ number }: Call) => log.includes(number)
    expect(calls.filter((it) => it.end === 'applied' && !isInLog(it))).toEqual([])
    const refused = calls.filter(({ end }) => typeof end === 'object' && end.outcome === 'none')
    expect(refused.filter(isInLog)).toEqual([])
    for (const caller of [0, 1]) {
      const own = log.filter((it) => calls[it - 1]!.caller === caller && !calls[it - 1]!.isRetried)
      expect(own).toEqual(own.toSorted((a, b) => a - b))
    }
  })
}
