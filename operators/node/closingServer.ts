import { Observable } from 'rxjs'
import { has } from '../options/values.ts'

type Listener = (request: unknown, response: { shouldKeepAlive: boolean }) => void

/** What `close()` of a server of Node.js returns in place of a promise: the server. */
interface Server {
  keepAliveTimeout?: number
  once(event: 'close', listener: () => void): unknown
  prependListener(event: 'request', listener: Listener): unknown
}

/** A client that still uses its connection sends the next request within this time. */
const KEEP_ALIVE_MS = 500

export const isServer = (value: unknown): value is Server => has(value, 'getConnections')

/** `close()` ends only the connections that are idle at that moment. The others would take requests for ever. */
export function whenClosed(server: Server): Observable<unknown> {
  if (server.keepAliveTimeout !== undefined) {
    server.keepAliveTimeout = KEEP_ALIVE_MS
    server.prependListener('request', (_, response) => (response.shouldKeepAlive = false))
  }
  return new Observable((subscriber) => void server.once('close', () => subscriber.complete()))
}
