import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { clientMemory, Holding, NO_MEMORY } from '../../../lib/support/clientMemory.ts'
import { ClientRefusal } from './clientRefusal.ts'

/** Measured bytes: an open connection, its handshake besides, and a name or value of a header without its text. */
const [CONNECTION, HANDSHAKE, HEADER] = [14_000, 24_000, 64]

/** So many handshakes take 3 % of the heap. Further ones wait, so a crowd that fits is never refused. */
export const handshakesThatFit = (): number =>
  Math.max(32, clientMemory().connections.limit / 5 / HANDSHAKE)

/** Counts a connection until its socket closes. Returns false if there is no room. */
export function holdConnection(socket: Socket, request?: IncomingMessage): boolean {
  // The checks of the application get the request, so it stays. A token or a joined header is a second copy.
  const bytes = [request?.url ?? '', ...(request?.rawHeaders ?? [])].reduce(
    (sum, { length }) => sum + HEADER + 2 * length,
    CONNECTION,
  )
  const holding = new Holding('connections')
  if (socket.destroyed || !holding.resize(bytes, 'growth')) return false
  socket.on('close', () => holding.release())
  return true
}

export const NO_MEMORY_ADVICE = `clients are refused, because ${NO_MEMORY}`

export const noRoomToConnect = (): ClientRefusal =>
  new ClientRefusal('full', NO_MEMORY, { advice: NO_MEMORY_ADVICE })
