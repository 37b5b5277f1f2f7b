import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

/** Connects, and retries until the other process listens. */
export async function connectWithRetry(port: number): Promise<Socket> {
  for (;;) {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    try {
      await once(socket, 'connect')
      return socket
    } catch {
      await new Promise((done) => setTimeout(done, 20))
    }
  }
}
