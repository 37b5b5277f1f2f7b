/** The process of one server. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { answerCalls } from '../../rig/calls.ts'
import { serveRxraft, serveSocketIo, type Settings, type Writer } from './applications.ts'
import { cpuMs, now, type System, type Write } from './lists.ts'

const sockets = new Set<Socket>()
const server = createServer().on('connection', (socket) => {
  sockets.add(socket.on('close', () => sockets.delete(socket)))
})
let write: Writer

const calls = {
  cpuMs,

  /** Returns the address. */
  async start(system: System, settings: Settings): Promise<string> {
    write = await (system === 'rxraft' ? serveRxraft : serveSocketIo)(server, settings)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `127.0.0.1:${(server.address() as AddressInfo).port}`
  },

  /** The heap and the buffers, without the memory of the kernel. */
  bytes(): number {
    // The second collection frees the buffers that the first has found.
    gc!()
    gc!()
    const { heapUsed, external } = process.memoryUsage()
    return heapUsed + external
  },

  /** Makes each write when it is due, whether or not the last has ended. Returns when they began. */
  async write(plan: (readonly [due: number, Write])[], isStored: boolean): Promise<number[]> {
    const starts: Promise<number>[] = []
    for (const [due, next] of plan) {
      if (due > now()) await sleep(due - now())
      const start = now()
      starts.push(write(next, isStored).then(() => start))
    }
    return Promise.all(starts)
  },

  /** Cuts every connection, and makes these writes before a page is back. Returns the time of the cut. */
  async cut(writes: Write[]): Promise<number> {
    const start = now()
    for (const socket of sockets) socket.destroy()
    await Promise.all(writes.map((next) => write(next)))
    return start
  },
}

export type ServerCalls = typeof calls

answerCalls(calls)
process.on('disconnect', () => process.exit())
