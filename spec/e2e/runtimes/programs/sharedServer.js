// Prints what a client and the application's own WebSocket get from one HTTP server, after the timeout for upgrades.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setImmediate } from 'node:timers'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { connect } from 'rxraft/client'
import { serveWebSockets } from 'rxraft/client/websocket'
import { WebSocket, WebSocketServer } from 'ws'

const node = raft({
  id: 'a',
  storage: memory(),
  machine: { initial: 0, apply: (_, by) => [by, by] },
  log: false,
})
node.connect()
const server = createServer().listen(0, '127.0.0.1')
await once(server, 'listening')
const url = `ws://127.0.0.1:${server.address().port}`

const chat = new WebSocketServer({ noServer: true })
const echo = (socket) => socket.on('message', (data) => socket.send(String(data)))
server.on('upgrade', (request, socket, head) => {
  if (request.url === '/chat') setImmediate(() => chat.handleUpgrade(request, socket, head, echo))
})
serveWebSockets(node, {
  allow: { command: () => true, query: () => true },
  cluster: 'shop',
  server,
  WebSocketServer,
}).subscribe()
const result = await connect({ cluster: 'shop', servers: [`${url}/clients`], WebSocket }).apply(1)

const timeouts = []
const setRealTimeout = globalThis.setTimeout
globalThis.setTimeout = (work, ms, ...values) => {
  if (ms === 60_000) timeouts.push(work)
  return setRealTimeout(work, ms, ...values)
}
const own = new WebSocket(`${url}/chat`)
await once(own, 'open')
const lost = new WebSocket(`${url}/wrong`)
await once(server, 'upgrade')
for (const work of timeouts) work()
own.send('hello')
const reply = Promise.race([once(own, 'message'), once(own, 'close')])
await once(lost, 'error')
console.log(`${result} ${(await reply)[0]}`)
process.exit()
