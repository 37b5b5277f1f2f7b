import { once } from 'node:events'
import { createServer, Server } from 'node:http'
import { connect, type AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { expect, it, onTestFinished } from 'vitest'

const REQUEST = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'
const machine = { initial: 0, apply: (count: number) => [count, count] as const }

it.each([
  ['its task', (server: Server) => server.close()],
  ['a framework', (server: Server) => (queueMicrotask(() => server.close()), server)],
])(
  'a server that %s closes answers a request that is on its way, and ends idle connections',
  async (_, close) => {
    const methods = { ...Server.prototype }
    const clock = new VirtualClock()
    const node = raft({ id: 'a', machine, log: false, scheduler: clock, storage: memory() })
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    const server = createServer({ keepAliveTimeout: 600_000 }, (_, response) =>
      response.end(),
    ).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const used = async () => {
      const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
      socket.write(REQUEST)
      await once(socket, 'data')
      return socket
    }
    const [busy, idle] = [await used(), await used()]
    node.onStop(() => close(server))
    busy.write(REQUEST)
    node.tools.finishWork(20_000).subscribe()
    expect(await text(busy)).toMatch(/200 OK.*Connection: close/s)
    clock.runUntil(clock.now() + 1_000)
    await once(idle, 'close')
    expect({ ...Server.prototype }).toEqual(methods)
  },
)
