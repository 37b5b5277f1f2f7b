import { createServer } from 'node:net'

/**
 * Below the ports that Linux gives to outgoing connections: one of those could take the port of a server
 * that is down.
 */
const RANGE: readonly [first: number, last: number] = [20_000, 32_000]

/** Finds ports that nobody listens to. */
export async function listeningPorts(count: number): Promise<number[]> {
  const [first, last] = RANGE
  const width = last - first
  const ports: number[] = []
  // Runs side by side start their search at different ports.
  for (let i = 0; ports.length < count && i < width; i++) {
    const port = first + ((process.pid * 37 + i) % width)
    if (await isFree(port)) ports.push(port)
  }
  if (ports.length < count)
    throw new Error(`found only ${ports.length} free ports, expected ${count}`)
  return ports
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
