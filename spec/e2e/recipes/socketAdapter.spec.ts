import { once } from 'node:events'
import { setImmediate } from 'node:timers/promises'
import { Server } from 'socket.io'
import { expect, it, onTestFinished } from 'vitest'
import { socketAdapter } from '../../../examples/recipes/socketAdapter.ts'
import { chatClient, httpServer, portOf, threeServers, whenConnected } from './support.ts'
import type { Replica } from './support.ts'

async function serve({ broadcasts }: Replica, prepare = (_: Server): unknown => undefined) {
  const server = httpServer()
  const io = new Server(server)
  onTestFinished(() => io.close())
  const errors: unknown[] = []
  prepare(io)
  io.adapter(socketAdapter(broadcasts, (error) => errors.push(error)))
  return { io, errors, port: await portOf(server) }
}

it("rooms, namespaces and the order of one replica's broadcasts are the same on all replicas", async () => {
  const { one, two, late } = await threeServers()
  const servers = await Promise.all([one, two, late].map((replica) => serve(replica)))
  const [first, second, third] = servers.map(({ io }) => io) as [Server, Server, Server]
  third.of('/staff')
  const clients = servers.map(({ port }) => chatClient(port))
  const staff = chatClient(servers[2]!.port, { path: '/staff' })
  await whenConnected(...clients, staff)
  const [a, b, c] = clients.map(({ socket }) => socket.id!) as [string, string, string]

  first.in([b, c]).socketsJoin('room')
  first.to('room').emit('said', 'b and c')
  first.in(c).socketsLeave('room')
  first.to('room').emit('said', 'b')
  first.except(b).emit('said', 'a and c')
  first.of('/staff').emit('said', 'staff')
  second.local.emit('said', 'local')
  const heard = () => [...clients, staff].map((client) => client.heard.flat())
  await expect
    .poll(heard)
    .toEqual([['a and c'], ['local', 'b and c', 'b'], ['b and c', 'a and c'], ['staff']])

  for (const client of clients) client.heard.length = 0
  for (let i = 0; i < 30; i++) servers[i % 3]!.io.emit('said', i)
  await expect.poll(() => heard().map(({ length }) => length)).toEqual([30, 30, 30, 1])
  for (const numbers of heard().slice(0, 3) as number[][])
    expect(numbers.toSorted((x, y) => (x % 3) - (y % 3))).toEqual(
      [0, 1, 2].flatMap((sender) => Array.from({ length: 10 }, (_, i) => 3 * i + sender)),
    )

  third.in(a).disconnectSockets()
  await expect.poll(() => clients[0]!.socket.connected).toBe(false)
  expect(servers.flatMap(({ errors }) => errors)).toEqual([])
})

it('a broadcast goes to those who are in the room at the call', async () => {
  const { io, port } = await serve((await threeServers()).one)
  const [leaving, coming] = [chatClient(port), chatClient(port)]
  await whenConnected(leaving, coming)
  const socketOf = ({ socket }: typeof leaving) => io.sockets.sockets.get(socket.id!)!
  await socketOf(leaving).join('room')
  io.to('room').emit('said', 'farewell')
  void socketOf(leaving).leave('room')
  void socketOf(coming).join('room')
  io.emit('said', 'first')
  socketOf(coming).emit('said', 'second')
  await expect.poll(() => leaving.heard.flat()).toEqual(['farewell', 'first'])
  await expect.poll(() => coming.heard.flat()).toEqual(['first', 'second'])
})

it('the clients of another replica get the values that socket.io sends', async () => {
  const { one, two } = await threeServers()
  const [here, there] = [await serve(one), await serve(two)]
  const client = chatClient(there.port)
  await whenConnected(client)
  const error = Object.assign(new Error('no'), { code: 7 })
  const bytes = new Uint8Array([1, 2])
  here.io.emit('said', { toJSON: () => 'own' }, error, '😀'.slice(0, 1), bytes, bytes.buffer)
  const buffer = Buffer.from(bytes)
  await expect.poll(() => client.heard).toEqual([['own', { code: 7 }, '\ud83d', buffer, buffer]])
})

it('a client that comes to a lagging replica gets no earlier broadcast', async () => {
  const { one, late, cut, heal } = await threeServers()
  const ahead = await serve(one)
  let hasCome = false
  const behind = await serve(late, (io) => io.use((_, next) => ((hasCome = true), next())))
  const witness = chatClient(ahead.port)
  await whenConnected(witness)
  cut()
  ahead.io.emit('said', 'before')
  await expect.poll(() => witness.heard).toEqual([['before']])
  const client = chatClient(behind.port)
  await expect.poll(() => hasCome).toBe(true)
  await setImmediate()
  heal()
  await whenConnected(client)
  ahead.io.emit('said', 'after')
  await expect.poll(() => client.heard).toEqual([['after']])
})

it('a replica that skips broadcasts with a snapshot lets its clients reconnect', async () => {
  const { one, two, late, cut, heal } = await threeServers()
  const [ahead, behind] = [await serve(one), await serve(late)]
  const [witness, client] = [chatClient(ahead.port), chatClient(behind.port)]
  await whenConnected(witness, client)
  const again = once(behind.io, 'connection')
  cut()
  ahead.io.emit('said', 'skipped')
  await expect.poll(() => witness.heard).toEqual([['skipped']])
  for (const { node } of [one, two]) {
    await node.promises.readIndex()
    await node.promises.snapshot()
  }
  heal()
  await again
  ahead.io.emit('said', 'after')
  await expect.poll(() => client.heard).toEqual([['after']])
})

it('what does not work across replicas says so, and a bad message ends nothing', async () => {
  const { one, two } = await threeServers()
  const { io, port, errors } = await serve(one)
  const [client, distant] = [chatClient(port), chatClient((await serve(two)).port)]
  await whenConnected(client, distant)
  client.socket.on('ask', (answer: (text: string) => void) => answer('here'))

  await expect(io.fetchSockets()).rejects.toThrow('put .local before it')
  expect(await io.local.fetchSockets()).toHaveLength(1)
  await expect(io.timeout(1).emitWithAck('ask')).rejects.toThrow('put .local before it')
  expect(await io.local.timeout(60_000).emitWithAck('ask')).toEqual(['here'])
  expect(() => io.serverSideEmit('hello')).toThrow('apply a command')
  const recovering = new Server({ connectionStateRecovery: {} })
  expect(() => recovering.adapter(socketAdapter(one.broadcasts))).toThrow('leave it out')

  expect(() => io.emit('said', 1n)).toThrow('BigInt')
  io.emit('said', 'x'.repeat(2 << 20))
  io.emit('said', 'fine')
  await expect.poll(() => distant.heard).toEqual([['fine']])
  expect(errors.map((error) => (error as Error).name)).toEqual(['CommandTooLarge'])
})
