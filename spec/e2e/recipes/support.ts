import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo, Server } from 'node:net'
import { BehaviorSubject, filter, firstValueFrom } from 'rxjs'
import { combine, partsOf, raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { network, type Partition } from 'rxraft/transport/memory'
import { io } from 'socket.io-client'
import { expect, onTestFinished, vi } from 'vitest'
import { expiring } from '../../../examples/recipes/expiring.ts'
import { broadcasts } from '../../../examples/recipes/socketAdapter.ts'

/** Lets the server listen, and returns its port. */
export async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

/** A client of socket.io that records the events `said`. */
export function chatClient(port: number, { room = '', cookie = '', path = '', auth = {} } = {}) {
  const socket = io(`http://127.0.0.1:${port}${path}`, {
    transports: ['websocket'],
    query: { room },
    auth,
    extraHeaders: { cookie },
    forceNew: true,
    reconnectionDelay: 50,
    reconnectionDelayMax: 200,
  })
  onTestFinished(() => void socket.close())
  const heard: unknown[][] = []
  socket.on('said', (...values: unknown[]) => heard.push(values))
  return { socket, heard }
}

export async function whenConnected(...clients: ReturnType<typeof chatClient>[]): Promise<void> {
  await expect.poll(() => clients.every(({ socket }) => socket.connected)).toBe(true)
}

const machine = combine({ expiring, broadcasts })

/** One server, whose wall clock only `pass` moves. */
export async function oneServer() {
  let now = Date.now()
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now)
  const node = raft({ id: 'a', machine, strict: true, now: () => now, storage: memory() })
  node.connect()
  onTestFinished(() => node.stop().finally(() => clock.mockRestore()))
  await node.ready()
  const rows = partsOf(node, machine).expiring
  const size = async () => (await firstValueFrom(rows.state$)).size
  return { rows, size, pass: (ms: number) => (now += ms) }
}

/** Three strict servers in this process. `cut` keeps all messages from the follower `late`. */
export async function threeServers() {
  const partitions$ = new BehaviorSubject<Partition>(undefined)
  const wires = network({ partitions$ })
  const members = ['a', 'b', 'c']
  const nodes = members.map((id) =>
    raft({
      id,
      members,
      machine,
      storage: memory(),
      transport: wires.join(id),
      strict: true,
      snapshotTailBytes: 0,
      log: false,
    }),
  )
  for (const node of nodes) node.connect()
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop()))))
  await Promise.all(nodes.map((node) => node.ready()))
  const leader = await firstValueFrom(nodes[0]!.leader$.pipe(filter(Boolean)))
  const late = nodes.find(({ id }) => id !== leader.id)!
  const others = nodes.filter((node) => node !== late)
  const withParts = (node: typeof late) => ({ node, ...partsOf(node, machine) })
  return {
    one: withParts(others[0]!),
    two: withParts(others[1]!),
    late: withParts(late),
    cut: () => partitions$.next([others.map(({ id }) => id), [late.id]]),
    heal: () => partitions$.next(undefined),
  }
}

export type Replica = Awaited<ReturnType<typeof threeServers>>['one']

/** An HTTP server that ends with the test. */
export function httpServer(listener?: RequestListener) {
  const server = createServer(listener)
  onTestFinished(() => server.close().closeAllConnections())
  return server
}
