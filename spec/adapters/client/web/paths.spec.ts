import { describe, it } from 'vitest'
import { longUnless, RELEASE } from '../../../support/releaseTier.ts'
import { Traffic } from './traffic.ts'
import { FAST, SLOW } from './virtualLink.ts'
import { IDS, PATHS, VirtualSite } from './virtualSite.ts'

type Fault = (site: VirtualSite) => void | Promise<void>

const cutOffHome: Fault = (site) => site.partition([[site.home]])

const FAULTS: Record<string, Fault> = {
  'a killed leader': (site) => site.kill(site.leader),
  'a cut-off follower': cutOffHome,
  'a cut-off leader': cutOffHome,
  'a rolling deploy': async (site) => {
    for (const id of IDS) {
      await site.settle(site.running.get(id)!.node.stop())
      site.kill(id)
      await site.pass(1_000)
      site.start(id)
      await site.pass(1_000)
    }
  },
  'a reload that ends all connections': (site) => site.dials.forEach(({ cut }) => cut()),
  'a slow link': () => undefined,
}

describe.for(Object.entries(PATHS))('each kind of request works through %s', ([way, path]) => {
  for (const [i, [name, fault]] of Object.entries(FAULTS).entries()) {
    // The sample has each fault with one of the paths.
    const ways = Object.keys(PATHS)
    const tier = longUnless(way === ways[i % ways.length])
    for (const seed of [1, 2, 3, 4, 5]) {
      it(`with ${name}, seed ${seed}`, seed === 1 ? tier : RELEASE, async () => {
        const site = await VirtualSite.open(path, {}, seed)
        if (name === 'a cut-off leader') site.home = site.leader
        site.speed = name === 'a slow link' ? SLOW : FAST
        const traffic = new Traffic(site.client, site.clock)
        await site.until(() => traffic.isReady)
        await site.settle(traffic.round())
        let isOver = false
        const rounds = (async () => {
          while (!isOver) {
            await traffic.round()
            await new Promise<void>((resolve) => site.clock.after(700, resolve))
          }
          await traffic.round()
        })()
        // The fault meets the requests at another step with each seed.
        await site.pass(10 * seed)
        await fault(site)
        isOver = true
        await site.settle(rounds)
        // A lease that is no longer renewed would run out in this time.
        await site.pass(35_000)
        traffic.releaseLock()
        await site.pass(6_000)
        traffic.expectComplete()
      })
    }
  }
})
