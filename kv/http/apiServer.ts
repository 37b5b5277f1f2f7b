import { STATUS_CODES, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { shareWithPage } from '../../extensions/admin/access/memberPages.ts'
import { ConnectionLimit } from './connectionLimit.ts'
import { connectionEvent, httpServer } from '../../extensions/admin/http/httpServer.ts'
import { problem, send } from '../../extensions/admin/http/replies.ts'
import { respond, type Router } from '../../extensions/admin/http/respond.ts'
import type { TlsFiles } from '../../extensions/admin/http/httpServer.ts'

export interface ApiServerOptions extends Router {
  /** Reads the certificate of the port. Without it, the port speaks plain HTTP. */
  readonly httpTls?: (() => TlsFiles) | undefined
  /** Whether a member serves the pages of this origin. They may read responses. */
  readonly isMemberPage?: (origin: string) => boolean
}

/**
 * Creates the server of the HTTP API. It uses `node:http` without a router, because routers parse
 * URLs and would resolve the dots in a key such as `a/../b`.
 */
export function createApiServer(service: ApiServerOptions): Server {
  const server = httpServer(service.httpTls, handlesOffer)
  const connectionLimit = new ConnectionLimit(server, service.mayConnect ?? (() => true))
  server.on('request', (request, response) => {
    const refusal = request.url === HEALTH ? undefined : connectionLimit.refusalOf(request.socket)
    if (refusal !== undefined) return send(response, refusal)
    const { origin } = request.headers
    if (origin !== undefined && service.isMemberPage?.(origin) && shareWithPage(request, response))
      return
    respond(service, request, response)
      .then((reply) => reply && send(response, reply))
      .catch(() => response.destroy())
  })
  server.on('upgrade', (request, socket, head) => {
    if (!isWebClient(request)) ignoreUpgrade(server, request, socket, head)
    // Once the node has stopped, nothing else listens.
    else if (server.listenerCount('upgrade') === 1) socket.destroy()
  })
  return server.on('clientError', refuseBytes)
}

/**
 * Answered on refused connections, too. Otherwise a supervisor would restart a server that only has
 * many clients.
 */
const HEALTH = '/healthz'

/** Path of the WebSocket for clients of `rxraft/kv`. */
export const WEBSOCKET_PATH = '/clients'

const isWebClient = ({ url }: IncomingMessage): boolean => url?.split('?')[0] === WEBSOCKET_PATH

/**
 * Node.js loses the requests that arrive together with an offer that it declines. It still gets the offers with a
 * body, because version 26 has read that before `ignoreUpgrade` could put it back.
 */
const handlesOffer = (request: IncomingMessage): boolean =>
  isWebClient(request) || !hasBody(request)

const hasBody = ({ headers }: IncomingMessage): boolean =>
  Number(headers['content-length']) > 0 || 'transfer-encoding' in headers

/**
 * Ignores an offer to upgrade to a protocol that this server does not speak, such as h2c. Removes
 * the header, and has Node.js read the request again.
 */
function ignoreUpgrade(
  server: Server,
  request: IncomingMessage,
  socket: Duplex & { readonly _httpMessage?: ServerResponse | null },
  head: Buffer,
): void {
  // Node.js would never send a response that it queues behind one from before the offer.
  if (socket._httpMessage) {
    const ignore = (): void => undefined
    socket.on('error', ignore)
    return void socket._httpMessage.once('finish', () => {
      if (socket.writable) ignoreUpgrade(server, request, socket.off('error', ignore), head)
    })
  }
  const { method, url, httpVersion, rawHeaders } = request
  const headers = rawHeaders.flatMap((name, i) =>
    i % 2 === 1 || name.toLowerCase() === 'upgrade' ? [] : [`${name}: ${rawHeaders[i + 1]}`],
  )
  const lines = [`${method} ${url} HTTP/${httpVersion}`, ...headers, '', '']
  socket.unshift(Buffer.concat([Buffer.from(lines.join('\r\n'), 'latin1'), head]))
  server.emit(connectionEvent(server), socket)
}

/** Responds to data that is no HTTP request, or a request that is too large or too slow. */
function refuseBytes(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (error.code === 'ECONNRESET' || !socket.writable) return void socket.destroy()
  const status = STATUSES.get(error.code) ?? 400
  const { body } = problem(status, 'bad-request', error.message)
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\n` +
      `content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${String(body)}`,
  )
}

const STATUSES = new Map<string | undefined, number>([
  ['ERR_HTTP_REQUEST_TIMEOUT', 408],
  ['HPE_HEADER_OVERFLOW', 431],
])
