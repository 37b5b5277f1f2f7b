import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { build } from 'esbuild'
import { expect, it, onTestFinished } from 'vitest'
import { WebSocketServer } from 'ws'
import { lacksBrowser, useBrowser } from './browser/dashboard.ts'

const open = useBrowser()

/** Calls a method of a client while its first WebSocket connects, and resolves when that has closed. */
const PAGE = `
  import { VirtualTimeScheduler } from 'rxjs'
  import { connect } from './adapters/client/browser.ts'
  globalThis.interrupt = (method) => new Promise((resolve) => {
    class Watched extends WebSocket {
      constructor(...args) {
        super(...args)
        this.addEventListener('close', () => resolve(client.close()))
        queueMicrotask(() => client[method]())
      }
    }
    const scheduler = new VirtualTimeScheduler()
    const client = connect({ servers: ['/clients'], cluster: 'shop', WebSocket: Watched, scheduler })
  })`

it.skipIf(lacksBrowser).each(['reconnect', 'close'])(
  "%s() while a WebSocket connects closes it without a warning in the browser's console",
  async (method) => {
    const server = createServer((_, response) => response.end('a page')).listen(0, '127.0.0.1')
    new WebSocketServer({ server })
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const page = await open(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    const messages: string[] = []
    page.on('console', (message) => messages.push(message.text()))
    const stdin = { contents: PAGE, resolveDir: '.' }
    const { outputFiles } = await build({ stdin, bundle: true, write: false, logLevel: 'error' })
    await page.evaluate(`${outputFiles[0]!.text}interrupt('${method}')`)
    expect(messages).toEqual([])
  },
)
