import { createServer, STATUS_CODES, type IncomingMessage, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { Socket } from 'node:net'
import { Observable } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { showAddress, type Address } from '../../net/address.ts'
import { ListenError } from '../../net/failure.ts'
import type { Report } from '../../net/notices.ts'
import { toPem } from '../../net/security/credentials.ts'
import { ClientRefusal } from './clientRefusal.ts'
import type { ConnectionHooks } from './serveConnections.ts'
import { SharedSocket } from './sharedSocket.ts'

/** An HTTP request that asks for a WebSocket. */
export interface Upgrade {
  readonly request: IncomingMessage
  readonly socket: Socket
  /** Bytes that followed the request. */
  readonly head: Uint8Array
}

/** The path that a listener serves. Other copies of this package read it too. */
const PATH = Symbol.for('rxraft.upgradePath')

/**
 * Emits requests for a WebSocket at `path`, unless another listener answers them. Answers
 * 404 at a path that no listener can serve.
 */
export function upgradeRequests(
  server: Server,
  path: string,
  { entrance, pacer }: ConnectionHooks,
): Observable<Upgrade> {
  return new Observable((subscriber) => {
    const serve = (upgrade: Upgrade, shared: SharedSocket): void => {
      if (shared.isAnswered) return entrance.onFailure('a client', answeredByAnother(path))
      pacer.run(() => {
        if (shared.isAnswered) return
        if (subscriber.closed) rejectUpgrade(upgrade.socket, 503, 'this server stops')
        else subscriber.next(upgrade)
      })
    }
    const listener = (request: IncomingMessage, socket: Socket, head: Uint8Array): void => {
      const shared = new SharedSocket(socket)
      const asked = pathOf(request)
      const others = server.listeners('upgrade').filter((it) => it !== listener)
      const paths = others.map((it) => (PATH in it ? it[PATH] : undefined))
      const decide = (): void => {
        if (asked === path) return serve({ request, socket, head }, shared)
        if (paths.includes(asked)) return
        if (paths.includes(undefined)) shared.closeUnlessTaken()
        else if (!shared.isAnswered) rejectUpgrade(socket, 404, 'not found')
      }
      // The others go first, because `ws` throws in a listener that takes a socket for the second time.
      if (others.length > 0) queueMicrotask(decide)
      else decide()
    }
    // Ours run before the application's and in the order of their subscriptions, so the first at a path keeps it.
    const ours = (server.listeners('upgrade') as (typeof listener)[]).filter((it) => PATH in it)
    for (const it of [Object.assign(listener, { [PATH]: path }), ...ours.reverse()])
      server.off('upgrade', it).prependListener('upgrade', it)
    subscriber.add(() => server.off('upgrade', listener))
  })
}

function answeredByAnother(path: string): ClientRefusal {
  const advice =
    `another listener for 'upgrade' has answered the request for ${path}: make it leave that path alone, ` +
    'as with the option `noServer` of ws'
  return new ClientRefusal('handshake', advice, { advice })
}

const pathOf = ({ url = '/' }: IncomingMessage): string => url.split('?')[0]!

/** Answers an upgrade request with an HTTP error, and closes its connection. */
export function rejectUpgrade(socket: Socket, status: number, reason: string): void {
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
