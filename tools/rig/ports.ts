import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'

/** Below the ports that operating systems give to outgoing connections. */
const LOWEST_PORT = 15_000

/** Test processes that run side by side use disjoint ports: every sixteenth belongs to the same process. */
const STRIDE = 16
const PORTS_PER_PROCESS = 900

let next = randomInt(PORTS_PER_PROCESS)

/** Finds ports of 127.0.0.1 that nobody listens to. Returns no port again for a long time. */
export async function freePorts(count: number): Promise<number[]> {
  const own = Number(process.env['VITEST_POOL_ID'] ?? 0) % STRIDE
  const free: number[] = []
  while (free.length < count) {
    // Counts before it waits, so that concurrent calls get different ports.
    const port = LOWEST_PORT + STRIDE * (next++ % PORTS_PER_PROCESS) + own
    if (await isFree(port)) free.push(port)
  }
  return free
}

export async function freePort(): Promise<number> {
  const [port] = await freePorts(1)
  return port!
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer()
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening')
    await once(server.close(), 'close')
    return true
  } catch {
    return false
  }
}
