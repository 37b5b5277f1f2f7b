import { expect, it } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { startServers } from '../adapters/client/web/crowd.ts'

const PAGES = 2_000

/** One process plays all pages, and must not blame the servers for its own delays. */
const PATIENT = { connectTimeout: 120_000, helloTimeout: 120_000, idleTimeout: 120_000 }

it(
  '2,000 pages return to three servers with no election, while writes go on',
  { timeout: 480_000 },
  async () => {
    const { servers, openPage } = await startServers(3, 1024)
    const askAll = (action?: 'write' | 'cut') => Promise.all(servers.map(({ ask }) => ask(action)))
    const shown = Array<unknown>(PAGES)
    const untilShown = (count: number, pages: number) =>
      eventually(() => shown.filter((it) => it === count).length === pages, `${pages} pages`, {
        within: 120_000,
      })
    for (let id = 0; id < PAGES; id++) {
      openPage(PATIENT)
        .liveQuery({ type: 'count', id })
        .subscribe((count) => (shown[id] = count))
      if (id % 100 === 99) await untilShown(0, id + 1)
    }
    const before = await askAll('write')
    await askAll('cut')
    await servers[0]!.ask('add')
    const during = await askAll()
    await untilShown(1, PAGES)
    for (const [i, { term, writes, connected }] of (await askAll()).entries()) {
      expect(term).toBe(before[i]!.term)
      expect(writes).toBeGreaterThan(during[i]!.writes)
      expect(connected).toBeGreaterThan(PAGES / 6)
    }
    await eventually(
      async () => (await askAll()).reduce((sum, { connected }) => sum + connected, 0) === PAGES,
      'one connection for each page',
    )
  },
)
