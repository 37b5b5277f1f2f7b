import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { socketsBelow, type Addressed } from '../protocol/evidence.ts'
import { SUBPROTOCOL, type WebSocketLike } from '../protocol/webSocketStream.ts'

const CHANNEL = 'undici:client:sendHeaders'
/** Keeps the proof short if many clients of a process connect at once. */
const MAX_SOCKETS = 64

/** The `WebSocket` of Node.js hides its socket. So this notes the sockets of all our handshakes until it is open. */
export function findSockets(webSocket: WebSocketLike): WebSocketLike {
  const sockets: Addressed[] = []
  const note = (message: unknown): void => {
    const { headers, socket } = message as { headers?: unknown; socket?: Addressed }
    if (socket && String(headers).includes(SUBPROTOCOL) && sockets.length < MAX_SOCKETS)
      sockets.push(socket)
  }
  socketsBelow.set(webSocket, sockets)
  subscribe(CHANNEL, note)
  for (const event of ['open', 'error', 'close'] as const)
    webSocket.addEventListener(event, () => unsubscribe(CHANNEL, note))
  return webSocket
}
