import { describe, expect, it } from 'vitest'
import { Overloaded } from 'rxraft/client'
import { IDS, PATHS, VirtualSite } from './virtualSite.ts'

const APPEND = { type: 'append', number: 1 }

const connections = (site: VirtualSite) =>
  IDS.map((id) => site.running.get(id)?.node.tools.clients.connected ?? 0)
const total = (site: VirtualSite) => connections(site).reduce((a, b) => a + b)

function openPage(site: VirtualSite, client = site.client()) {
  const page = { client, shown: undefined as unknown }
  const show = (shown: unknown) => (page.shown = shown)
  client.liveQuery({ type: 'count' }).subscribe({ next: show, error: show })
  return page
}

describe('a page that only watches has one connection', () => {
  it('at any server, even if it is told the address of the leader', async () => {
    const site = await VirtualSite.open(PATHS.direct, {
      addressOf: (id) => `ws://${id}:81/clients`,
    })
    const pages = Array.from({ length: 18 }, () => openPage(site))
    await site.pass(5_000)
    expect(pages.filter(({ shown }) => shown !== 0)).toEqual([])
    expect(site.dials).toHaveLength(18)
    expect(connections(site)).not.toContain(0)
  })

  const FAULTS: Record<string, (site: VirtualSite, id: string) => unknown> = {
    'is killed': (site, id) => site.kill(id),
    stops: (site, id) => site.settle(site.running.get(id)!.node.stop()),
    'is cut off': (site, id) => site.partition([[id]]),
    'drops all packets': (site, id) => (site.unreachable.add(id), site.dials[0]!.cut()),
  }

  it.for(Object.entries(FAULTS))('also after its server %s', async ([, fault]) => {
    const site = await VirtualSite.open(PATHS.direct)
    const page = openPage(site)
    await site.until(() => page.shown === 0)
    const home = site.dials[0]!.host
    await fault(site, home)
    await site.settle(site.running.get(IDS.find((id) => id !== home)!)!.node.apply(APPEND))
    await site.pass(8_000)
    expect([page.shown, total(site)]).toEqual([1, 1])
  })

  it('until its first call', async () => {
    const site = await VirtualSite.open(PATHS.direct)
    const page = openPage(site)
    await site.until(() => page.shown === 0)
    await site.settle(page.client.apply(APPEND))
    await site.pass(500)
    expect([page.shown, total(site)]).toEqual([1, 3])
  })
})

describe.for(['direct', 'round robin'] as const)('a page finds room, with the path %s', (path) => {
  it('if servers have too many clients', async () => {
    const site = await VirtualSite.open(PATHS[path], { maxClients: 2 })
    const pages = Array.from({ length: 6 }, () => openPage(site, site.client({ random: () => 0 })))
    await site.pass(3_000)
    expect(pages.map(({ shown }) => shown)).toEqual([0, 0, 0, 0, 0, 0])
  })

  it('if a server refuses its live query', async () => {
    let refusals = 0
    const query = () => site.dials.length > 1 || (refusals++, new Overloaded('full'))
    const site: VirtualSite = await VirtualSite.open(PATHS[path], { allow: { query } })
    const page = openPage(site)
    await site.pass(5_000)
    expect([page.shown, total(site)]).toEqual([0, 1])
    expect(site.dials[1]!.server).not.toBe(site.dials[0]!.server)
    expect(refusals).toBeLessThan(4)
  })
})

it('a page takes more connections if no server has room for all its live queries', async () => {
  const site = await VirtualSite.open(PATHS.direct, { maxRequests: 1 })
  const client = site.client()
  const lists = [1, 2, 3].map(() => openPage(site, client))
  await site.pass(8_000)
  expect(lists.map(({ shown }) => shown)).toEqual([0, 0, 0])
})
