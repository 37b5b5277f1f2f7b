/** The least that an idle cluster costs: bare Node.js sends a short message every 50 ms, and gets it back. */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import { connectWithRetry } from '../harness/reach.ts'

const HEARTBEAT_MS = 50
const MESSAGE = new Uint8Array(48)

async function start({ id, members }: WorkerConfig): Promise<RunningSubject> {
  const followers = members.slice(1)
  const own = followers.find((member) => member.id === id)
  if (own !== undefined) {
    const server = createServer({ noDelay: true }, (socket) =>
      socket.on('error', () => {}).pipe(socket),
    )
    await once(server.listen(own.port, '127.0.0.1'), 'listening')
    return { leads: false }
  }
  const sockets = await Promise.all(followers.map(({ port }) => connectWithRetry(port)))
  for (const socket of sockets) socket.on('error', () => {}).resume()
  setInterval(() => sockets.forEach((socket) => socket.write(MESSAGE)), HEARTBEAT_MS)
  return { leads: true }
}

runWorker(start)
