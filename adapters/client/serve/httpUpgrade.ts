import { createServer, STATUS_CODES, type IncomingMessage, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { Socket } from 'node:net'
import { Observable } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { showAddress, type Address } from '../../net/address.ts'
import { ListenError } from '../../net/failure.ts'
import type { Report } from '../../net/notices.ts'
import { toPem } from '../../net/security/credentials.ts'

/** An HTTP request that asks for a WebSocket. */
export interface Upgrade {
  readonly request: IncomingMessage
  readonly socket: Socket
  /** Bytes that followed the request. */
  readonly head: Uint8Array
}

/**
 * Emits requests for a WebSocket at `path`. Answers 503 if `mayStay` returns false, and 404 at other paths,
 * unless the server has another listener that may serve them.
 */
export function upgradeRequests(
  server: Server,
  path: string,
  mayStay: () => boolean,
): Observable<Upgrade> {
  return new Observable((subscriber) => {
    const listener = (request: IncomingMessage, socket: Socket, head: Uint8Array): void => {
      if (pathOf(request) === path) {
        if (mayStay()) return subscriber.next({ request, socket, head })
        return rejectUpgrade(socket, 503, 'too many connections')
      }
      if (server.listenerCount('upgrade') === 1) rejectUpgrade(socket, 404, 'not found')
    }
    server.on('upgrade', listener)
    subscriber.add(() => server.off('upgrade', listener))
  })
}

const pathOf = ({ url = '/' }: IncomingMessage): string => url.split('?')[0]!

/** Answers an upgrade request with an HTTP error, and closes its connection. */
export function rejectUpgrade(socket: Socket, status: number, reason: string): void {
  socket.on('error', () => undefined)
  // Do not wait for the client to hang up.
  socket.once('finish', () => socket.destroy())
  const body = `${reason}\n`
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\n` +
      `content-type: text/plain\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  )
}

/** The certificate and private key of an HTTPS server, in PEM. */
export interface HttpsOptions {
  readonly cert: string | Uint8Array
  readonly key: string | Uint8Array
}

/** Runs an HTTP server for WebSockets only, for as long as it is subscribed to. Errors with `ListenError`. */
export function listenHttp(
  address: Address,
  https: HttpsOptions | undefined,
  report: Report,
  mayStay: () => boolean,
): Observable<Server> {
  return new Observable((subscriber) => {
    const server =
      https === undefined
        ? createServer()
        : createSecureServer({ cert: toPem(https.cert), key: toPem(https.key) })
    server.on('connection', (socket: Socket) => mayStay() || socket.destroy())
    server.on('request', (_request, response) => {
      response.writeHead(426, { connection: 'close', upgrade: 'websocket' }).end()
    })
    server.on('error', (cause: Error) => {
      if (server.listening) report('accept-failed', messageOf(cause), undefined, cause)
      else subscriber.error(new ListenError(showAddress(address), cause))
    })
    server.on('listening', () => {
      const bound = server.address() as { readonly address: string; readonly port: number }
      const where = showAddress({ host: bound.address, port: bound.port })
      report('listening', `listening for clients over WebSockets on ${where}`)
    })
    subscriber.next(server)
    server.listen(address)
    subscriber.add(() => {
      server.close()
      server.closeAllConnections()
    })
  })
}
