// Pings by which a server can tell that the end of a connection is the end of its client, and not the work of a proxy.
// Their heads are texts.

/** The client is closed for good. */
export const GOODBYE = 'bye'

/** The addresses of a socket of the operating system. */
export interface Addressed {
  readonly localAddress?: string | undefined
  readonly localPort?: number | undefined
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
}

/**
 * Names both ends of a connection, the client's first. A proxy makes two connections, so the client and the server get
 * the same text only without one. `undefined` if the socket has no addresses.
 */
export function endsOf(socket: Addressed, side: 'client' | 'server'): string | undefined {
  const { localAddress, localPort, remoteAddress, remotePort } = socket
  if (!localAddress || !localPort || !remoteAddress || !remotePort) return undefined
  const ends = [`${plain(localAddress)} ${localPort}`, `${plain(remoteAddress)} ${remotePort}`]
  return (side === 'client' ? ends : ends.reverse()).join(' ')
}

/** A listener on `::` shows IPv4 addresses with a prefix, and each host has its own names for zones. */
const plain = (address: string): string => address.replace(/^::ffff:|%.*$/g, '')

/** For a WebSocket that hides its socket: sockets of this process, of which it has one. */
export const socketsBelow = /* @__PURE__ */ new WeakMap<object, readonly Addressed[]>()

/** The head of the ping that proves a direct connection: a line for each socket. Empty in a browser. */
export function proofOf(stream: object): string {
  const { sockets = [stream] } = stream as { readonly sockets?: readonly Addressed[] }
  return sockets.flatMap((socket) => endsOf(socket, 'client') ?? []).join('\n')
}
