// A server for many pages. It answers each line of its input with a report.
import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { defineMachine } from 'rxraft'
import { serveWebSockets } from 'rxraft/client/websocket'
import { replica } from 'rxraft/replica'
import { clientMemory } from '../../../../lib/support/clientMemory.ts'
import type { Place } from './shopProcess.ts'

export type Action = 'report' | 'weigh' | 'add' | 'write' | 'cut'

export interface Report {
  readonly term: number
  readonly connected: number
  readonly liveQueries: number
  readonly writes: number
  readonly hasRefused: boolean
  readonly counted: number
  readonly memory: number
}

type Size = { id: number; length: number }

const machine = defineMachine({
  initial: { count: 0, writes: 0, stock: new Map<string, number>() },
  commands: {
    add: (state) => [{ ...state, count: state.count + 1 }, null],
    write: (state) => [{ ...state, writes: state.writes + 1 }, null],
  },
  queries: {
    count: ({ count }) => count,
    rows: ({ count }, { id, length }: Size) =>
      Array.from({ length: count * length }, (_, row) => ({
        title: `row ${row} of the list ${id}`.toUpperCase(),
      })),
    inStock: ({ stock }, { id, length }: Size) =>
      Array.from({ length }).some((_, row) => stock.has(`${id}/${row}`)),
  },
})

const { port, options } = JSON.parse(process.argv[2]!) as Place
let [writes, term, hasRefused] = [0, 0, false]
const node = await replica({
  ...options,
  machine,
  pureQueries: true,
  log: ({ code }) => void (hasRefused ||= code === 'clients-refused'),
})
node.leader$.subscribe((leader) => (term = leader?.term ?? 0))
await node.ready()

const sockets = new Set<Socket>()
const server = createServer().on('connection', (socket) =>
  sockets.add(socket.on('close', () => sockets.delete(socket))),
)
const check = (value: object) => !('isSlow' in value) || setTimeout(3_000, true)
const allow = { query: check, command: check, commits: () => true }
serveWebSockets(node, { cluster: 'shop', server, allow }).subscribe()
await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))

/** A write that fails ends the process. */
async function keepWriting(): Promise<never> {
  for (; ; writes++) await Promise.all([node.apply({ type: 'write' }), setTimeout(20)])
}

for await (const action of createInterface(process.stdin)) {
  if (action === 'add') await node.apply({ type: 'add' })
  if (action === 'write') void keepWriting()
  if (action === 'weigh') for (let i = 0; i < 2; i++) gc!()
  // The cut is the network's work, so it must not block this process.
  if (action === 'cut')
    for (const [i, socket] of [...sockets].entries()) {
      socket.destroy()
      if (i % 100 === 0) await setTimeout()
    }
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  const counted = Object.values(clientMemory()).reduce((sum, { used }) => sum + used, 0)
  const memory = heapUsed + arrayBuffers
  const report: Report = { ...node.tools.clients, term, writes, hasRefused, counted, memory }
  console.log(JSON.stringify(report))
}
