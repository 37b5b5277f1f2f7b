import { firstValueFrom, noop, type Observable } from 'rxjs'
import { expect, it } from 'vitest'
import { WebSocket } from 'ws'
import type { ConnectOptions } from 'rxraft/client'
import { startServers } from './crowd.ts'

type Page = ReturnType<Awaited<ReturnType<typeof startServers>>['openPage']>
type Ask = (page: Page, id: number) => Observable<unknown>

const COUNT = { type: 'count' }

const live =
  (query: object): Ask =>
  (page, id) =>
    page.liveQuery({ id, ...query })
const rows = (length: number) => live({ type: 'rows', length })

/** Reads nothing once it has sent its live queries, as on a laptop that was shut. */
class SleepingSocket extends WebSocket {
  override send(bytes: Uint8Array): void {
    super.send(bytes)
    if (Buffer.from(bytes).includes('rows')) this.pause()
  }
}

const BEHAVIOURS: [string, pages: number, each: number, Ask, Partial<ConnectOptions>?][] = [
  ['many pages', 800, 1, live(COUNT)],
  ['long tokens', 400, 1, live(COUNT), { token: 'x'.repeat(4_000) }],
  ['many live numbers', 40, 100, live(COUNT)],
  ['one greedy page', 1, 16_000, live(COUNT)],
  ['large arguments', 10, 30, live({ ...COUNT, filters: Array(3_000).fill({}) })],
  ['results that grow', 20, 20, rows(500)],
  ['large read sets', 10, 100, live({ type: 'inStock', length: 250 })],
  ['watches of the log', 4, 4_000, (page) => page.commits(1)],
  ['pages that sleep', 20, 10, rows(800), { WebSocket: SleepingSocket, idleTimeout: 600_000 }],
  ['queries with slow checks', 10, 1_000, (page) => page.query({ ...COUNT, isSlow: true })],
]

it.for(BEHAVIOURS)(
  'a server with a heap of 64 MiB holds what it counts, and outlives %s',
  async ([name, pages, each, ask, options]) => {
    const { servers, openPage, closePages } = await startServers(1, 64)
    const server = servers[0]!
    const writer = openPage()
    await writer.apply({ type: 'write' })
    const before = await server.ask('weigh')
    for (let i = 0; i < pages; i++) {
      const page = openPage(options)
      for (let j = 0; j < each; j++) ask(page, i * each + j).subscribe({ error: noop })
    }
    await server.until(({ counted, liveQueries }) => counted > 2e6 || liveQueries === pages * each)
    await writer.apply({ type: 'add' })
    await server.until(({ hasRefused }) => hasRefused || name.includes('checks'))
    await writer.apply({ type: 'add' })
    const { memory, counted } = await server.ask('weigh')
    // The rest is compiled code, unread responses, and sockets that are being refused.
    expect(memory - before.memory).toBeLessThan(counted + 8e6)
    closePages()
    await server.until(({ counted }) => counted === 0)
    expect(await firstValueFrom(openPage().liveQuery(COUNT))).toBe(2)
  },
)

it('an idle page takes under 33 kB, also after large frames', async () => {
  const { servers, openPage } = await startServers(1, 512)
  const weighAfter = async (first: number) => {
    for (let id = first; id < first + 300; id++) {
      const page = openPage()
      await new Promise((resolve) => live(COUNT)(page, id).subscribe(resolve))
      await page.read({ ...COUNT, text: 'x'.repeat(30_000) })
    }
    return servers[0]!.ask('weigh')
  }
  const [before, after] = [await weighAfter(0), await weighAfter(300)]
  expect((after.memory - before.memory) / 300).toBeLessThan(33_000)
})
