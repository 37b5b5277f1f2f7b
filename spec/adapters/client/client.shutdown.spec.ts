import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { NEVER } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { WebSocketServer } from 'ws'
import { serveWebSockets } from '../../../adapters/client/websocket.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { ALL } from './allowRig.ts'
import { clientOf, TestCluster, useWireHere, Wire } from './harness.ts'
import { RawCaller } from './rawCaller.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

/** A node with a port of its own, and with the HTTP server of an application. */
async function application(options: object = {}) {
  useWireHere('ws')
  const { node, address: other } = await (await TestCluster.open('a')).leader()
  const server = createServer()
  const shared = { cluster: 'shop', server, WebSocketServer }
  const serving = serveWebSockets(node, { allow: ALLOW_ALL, ...shared, ...options }).subscribe()
  onTestFinished(() => (serving.unsubscribe(), void server.close()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const notices: string[] = []
  node.trace$.subscribe((it) => 'code' in it && notices.push(it.code))
  return { node, server, other, port, address: `ws://127.0.0.1:${port}/clients`, notices }
}

it.each(['first', 'later'])(
  'a stop with server.close() answers a %s command in flight, and shows it in a live query',
  async (which) => {
    let allow: ((may: boolean) => void) | undefined
    const command = (by: number) => by === 0 || new Promise((resolve) => (allow = resolve))
    const { node, server, address, notices } = await application({ allow: { ...ALL, command } })
    node.onStop(() => server.close())
    const client = clientOf({ servers: [address] })
    let shown: number | undefined
    client.liveQuery('').subscribe({ next: (it) => (shown = it), error: () => undefined })
    if (which === 'later') await client.apply(0)
    const call = client.apply(5)
    await eventually(() => allow !== undefined && shown === 0)
    const stopped = node.stop({ timeout: 20_000 })
    allow!(true)
    expect(await call).toBe('counted to 5')
    await stopped
    await eventually(() => shown === 5)
    expect(notices).not.toContain('stop-cut-short')
  },
)

it('server.close() alone ends the sockets, later calls go elsewhere, and no client counts as dead', async () => {
  const onHangUp = vi.fn()
  const watch = vi.fn(() => ({
    from: 1,
    grown$: NEVER,
    read: () => ({ items: [], next: 1 }),
    onHangUp,
  }))
  const { server, address, other } = await application({ watch })
  const wire = await Wire.to(address)
  const client = clientOf({ servers: [wire.address] })
  client.announce!('')
  await client.apply(1)
  await eventually(() => watch.mock.calls.length > 0)
  const closed = once(server.close(), 'close')
  const calls = Promise.all([client.apply(1), client.apply(2)])
  await closed
  wire.moveTo(other)
  expect(await calls).toEqual(['counted to 2', 'counted to 4'])
  expect(onHangUp).not.toHaveBeenCalled()
})

it('a server closes although a page never answers, and serves again once it listens', async () => {
  const { server, address, port } = await application()
  const wire = await Wire.to(address)
  await (await RawCaller.to(wire.address)).ask('liveQuery', '')
  wire.isDeaf = true
  await once(server.close(), 'close')
  await once(server.listen(port, '127.0.0.1'), 'listening')
  expect(await clientOf({ servers: [address] }).apply(1)).toBe('counted to 1')
})

it.each(['tcp', 'ws'] as const)(
  'over %s, a port of our own serves during the tasks of a stop, and a slow client gets the last value',
  async (wire) => {
    useWireHere(wire)
    const allow = { ...ALL, query: () => Promise.resolve(true) }
    const servers = await TestCluster.open('a', { allow })
    const { node, address } = await servers.leader()
    const caller = await RawCaller.to(address)
    const { id } = await caller.ask('liveQuery', '')
    node.onStop(() => servers.client().apply(7))
    await node.stop({ timeout: 20_000 })
    const responses = () => caller.responses.filter((it) => it.id === id)
    await eventually(() => responses().length === 3)
    expect(responses()).toMatchObject([{ value: 0 }, { value: 7 }, { type: 'stopped' }])
  },
)
