import { firstValueFrom, NEVER } from 'rxjs'
import { coordinate, type Coordinator } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { FAST, SLOW } from '../../adapters/client/web/virtualLink.ts'
import { PATHS, VirtualSite } from '../../adapters/client/web/virtualSite.ts'
import { releaseUnless } from '../../support/releaseTier.ts'
import { record } from './world.ts'

/** One address with TLS, which leads to a follower as long as that runs. */
async function open(speed: typeof FAST) {
  const site = await VirtualSite.open({ ...PATHS.ip_hash, setup: 3 })
  site.speed = speed
  const join = (options = {}) => coordinate(site.client(), { scheduler: site.clock, ...options })
  return { site, join }
}

/** Takes a lock, a leadership and a job, and keeps them. */
function claimAll(shop: Coordinator): AbortSignal[] {
  const signals: AbortSignal[] = []
  const hold = ({ signal }: { signal: AbortSignal }) => (signals.push(signal), NEVER)
  record(shop.lock('x').hold(hold))
  record(shop.leader('x').run(hold))
  record(shop.queue('long').work(hold))
  return signals
}

/** A client holds three claims, for which the other follower waits. */
async function contest(speed: typeof FAST) {
  const { site, join } = await open(speed)
  const [, other] = [...site.running].find(([id]) => id !== site.leader && id !== site.home)!
  const [shop, rival] = [join(), coordinate(other.node)]
  await site.settle(rival.queue('long').add(1))
  const held = claimAll(shop)
  await site.until(() => held.length === 3)
  expect(site.dials.map(({ server }) => server)).toEqual([site.home])
  return { site, shop, rival, held, taken: claimAll(rival) }
}

const cutAll = (site: VirtualSite): void => site.dials.forEach(({ cut }) => cut())

const FAULTS: Record<string, (site: VirtualSite) => void> = {
  'a killed leader': (site) => site.kill(site.leader),
  'the death of its server': (site) => site.kill(site.home),
  'a reconnect to the same server': cutAll,
  'a reconnect to another server': (site) => ((site.home = site.leader), cutAll(site)),
}

describe.for([FAST, SLOW])(
  'a client of one follower, at a round trip of $roundTrip ms',
  (speed) => {
    const tier = releaseUnless(speed === SLOW)

    it.for(Object.entries(FAULTS))(
      'keeps its claims, workers, schedules and live values through %s',
      tier,
      async ([, fault]) => {
        const { site, shop, rival, held, taken } = await contest(speed)
        const [ran, queue] = [[] as number[], shop.queue<number>('short')]
        record(queue.work(({ value }) => void ran.push(value)))
        const flag = record(shop.shared('flag', 'old').value$)
        const firings = record(shop.schedule('often', '*/5 * * * * *'))
        await site.until(() => firings.values.length > 0)
        const added = Promise.all([1, 2, 3].map((value) => queue.add(value)))
        await site.pass(speed.roundTrip / 2)
        fault(site)
        await site.settle(Promise.all([added, rival.shared('flag', 'old').set('new')]))
        // A session that is no longer renewed ends in this time.
        await site.pass(35_000)
        expect([held.map(({ aborted }) => aborted), taken]).toEqual([[false, false, false], []])
        expect([ran, flag.values]).toEqual([
          [1, 2, 3],
          ['old', 'new'],
        ])
        const dues = firings.values.map(({ due }) => +due)
        expect(new Set(dues).size).toBe(dues.length)
        expect(site.clock.now() - dues.at(-1)!).toBeLessThan(10_000)
      },
    )

    it(
      'loses its claims with its session if it vanishes together with its server',
      tier,
      async () => {
        const { site, held, taken } = await contest(speed)
        site.unreachable.add('shop')
        for (const dial of site.dials) dial.isDead = true
        site.kill(site.home)
        await site.pass(24_000)
        expect([held.filter(({ aborted }) => aborted).length, taken]).toEqual([3, []])
        await site.until(() => taken.length === 3, 10_000)
      },
    )
  },
)

const FIRST_CALLS: Record<string, (shop: Coordinator) => Promise<unknown>> = {
  add: (shop) => shop.queue('q').add(1),
  'add of 200 kB': (shop) => shop.queue('q').add('x'.repeat(200_000)),
  'add with replace': (shop) => shop.queue('q').add(1, { once: 'x', replace: true }),
  setSchedule: (shop) => shop.queue('q').setSchedule('x', { every: 60_000 }, 1),
  removeAll: (shop) => shop.queue('q').removeAll('done'),
  counts: (shop) => shop.queue('q').counts(),
  hold: (shop) => shop.lock('x').promises.hold(() => 1),
  'hold with one try': (shop) => shop.lock('x').promises.hold(() => 1, { wait: 0 }),
  limit: (shop) => shop.limit('x', { per: 1000, max: 1 }),
  update: (shop) => shop.shared('x', 0).update((count) => count + 1),
  value$: (shop) => firstValueFrom(shop.shared('x', 0).value$),
}

describe('on a slow link to a follower', () => {
  it.for(Object.entries(FIRST_CALLS))('%s works as the first call', async ([, call]) => {
    const { site, join } = await open(SLOW)
    await site.settle(call(join()))
  })

  it.for([1_700, 2_000, 2_500])(
    'one try gets a free lock at a round trip of %i ms',
    async (roundTrip) => {
      const site = await VirtualSite.open(PATHS.ip_hash)
      site.speed = { ...SLOW, roundTrip }
      const shop = coordinate(site.client(), { scheduler: site.clock })
      expect(await site.settle(FIRST_CALLS['hold with one try']!(shop))).toBe(1)
    },
  )

  it('a given timeout holds', async () => {
    const { site, join } = await open(SLOW)
    const begin = site.clock.now()
    const call = FIRST_CALLS['setSchedule']!(join({ timeout: 10_000 }))
    await expect(site.settle(call)).rejects.toMatchObject({ code: 'timeout' })
    expect(site.clock.now() - begin).toBeCloseTo(10_000, -2)
  })
})
