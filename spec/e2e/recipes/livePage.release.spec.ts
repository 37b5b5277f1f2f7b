import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { get, type IncomingMessage, type ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { liveRows, sendEvents } from '../../../examples/recipes/liveRows.ts'
import { lacksBrowser, useBrowser } from '../browser/dashboard.ts'
import { httpServer, portOf, threeServers, type Replica } from './support.ts'

const open = useBrowser()
const key = ['red']

const set = ({ expiring }: Replica, value: unknown) => expiring.apply({ type: 'set', key, value })

/** Serves the row to one reader. */
async function reader(watch: ReturnType<typeof liveRows<readonly string[], unknown>>) {
  const server = httpServer((_, response) => sendEvents(response, watch(key)))
  const port = await portOf(server)
  const served = once(server, 'request')
  const [response] = (await once(get(`http://127.0.0.1:${port}`), 'response')) as [IncomingMessage]
  response.on('error', () => undefined)
  return { server, response, sent: (await served)[1] as ServerResponse }
}

it.skipIf(lacksBrowser)(
  'a page that reconnects to a lagging replica misses nothing, and never goes back',
  async () => {
    const { one, late, cut, heal } = await threeServers()
    const watchOf = ({ node, expiring }: Replica) =>
      liveRows(
        node,
        expiring.select((rows) => new Map([['red', rows.get(key)?.value]])),
      )
    let watch: ReturnType<typeof watchOf> | undefined = watchOf(one)
    let requests = 0
    const server = httpServer(({ url }, response) => {
      if (url !== '/scores/red')
        return void response.end(readFileSync('examples/recipes/live.html'))
      requests++
      if (watch) sendEvents(response, watch('red'))
      else response.writeHead(502).end()
    })
    const nextRequest = async () => {
      const before = requests
      await expect.poll(() => requests).toBeGreaterThan(before)
    }
    await set(late, { points: 1 })
    const page = await open(`http://127.0.0.1:${await portOf(server)}/`)
    const shows = (points: string) =>
      expect.poll(() => page.locator('output').textContent()).toBe(points)
    await shows('1')
    await page.evaluate(`
    window.shown = new Set()
    new MutationObserver((changes) => {
      for (const { addedNodes } of changes) addedNodes.forEach(({ data }) => shown.add(data))
    }).observe(document.querySelector('output'), { childList: true })`)

    cut()
    await set(one, { points: 2 })
    await shows('2')
    watch = undefined
    server.closeAllConnections()
    await nextRequest()
    await set(one, { points: 3 })
    watch = watchOf(late)
    await nextRequest()
    heal()
    await shows('3')
    await set(one, { points: 4 })
    await shows('4')
    expect(await page.evaluate('[...shown].filter((text) => text)')).toEqual(['2', '3', '4'])
  },
)

it('a replica repeats a quiet row, and ends the stream once it is cut off', async () => {
  const { late, cut } = await threeServers()
  let checks = 0
  function readIndex() {
    if (++checks < 3) return late.node.readIndex()
    cut()
    return late.node.readIndex({ timeout: 10 })
  }
  const { response } = await reader(liveRows({ readIndex }, late.expiring.state$, 10))
  expect(await text(response)).toBe('data: null\n\ndata: null\n\n')
})

it('a reader that reads nothing does not hold up a stop', async () => {
  const { one } = await threeServers()
  const { server, sent } = await reader(liveRows(one.node, one.expiring.state$))
  for (let i = 0; sent.writableLength === 0; i++) {
    await set(one, `${i}`.padEnd(300_000))
    await setImmediate()
  }
  let isClosed = false
  one.node.onStop(() => server.close(() => (isClosed = true)))
  // Node.js drops the reader after two or three timeouts, for which the default leaves no time.
  await one.node.stop({ timeout: 60_000 })
  expect(isClosed).toBe(true)
})
