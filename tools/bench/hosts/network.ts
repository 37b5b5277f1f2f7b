import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { freePort } from '../../rig/ports.ts'

/** The way between the servers of a cluster. */
export interface Network {
  /** Returns the port at which peers reach a server that listens on `port`. */
  readonly expose: (port: number) => Promise<number>
  close(): void
}

/**
 * Relays all bytes with a delay, if there is one. Only the handshake of TCP stays fast. A dead server refuses nothing:
 * new connections to it stay silent, as those to a deleted pod do.
 */
export function network(roundTripMs?: number): Network {
  const relays: Server[] = []
  const forward = (from: Socket, to: Socket): void => {
    const later = (act: () => unknown): unknown => setTimeout(act, (roundTripMs ?? 0) / 2)
    from.on('data', (bytes) => later(() => to.write(bytes)))
    from.on('close', () => later(() => to.destroy()))
  }
  return {
    expose: async (port) => {
      if (roundTripMs === undefined) return port
      const relay = createServer({ noDelay: true }, (near) => {
        const far = connect({ host: '127.0.0.1', port, noDelay: true })
        forward(near, far)
        far.on('connect', () => forward(far, near))
        for (const socket of [near, far]) socket.on('error', () => undefined)
      })
      relays.push(relay)
      const exposed = await freePort()
      await once(relay.listen(exposed, '127.0.0.1'), 'listening')
      return exposed
    },
    close: () => relays.forEach((relay) => relay.close()),
  }
}
