import { Observable, timer, type SchedulerLike } from 'rxjs'
import { has } from '../../lib/options/values.ts'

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
export function whenClosed(server: Server, scheduler: SchedulerLike): Observable<unknown> {
  if (server.keepAliveTimeout !== undefined) {
    server.keepAliveTimeout = KEEP_ALIVE_MS
    server.prependListener('request', (_, response) => (response.shouldKeepAlive = false))
  }
  return new Observable((subscriber) => {
    server.once('close', () => subscriber.complete())
    return timer(KEEP_ALIVE_MS, scheduler).subscribe(() => {
      // Browsers open connections in advance. Node.js counts them as busy until their first request ends.
      const sockets = [...connectionsOf(server).map(({ socket }) => socket), ...beforeTls(server)]
      for (const socket of sockets) if (socket?.bytesRead === 0) socket.destroy()
    })
  })
}

interface Socket {
  readonly server?: unknown
  readonly bytesRead: number
  destroy(): unknown
}

interface Connection {
  readonly socket?: Socket | null
}

/** Node.js has no public list. In a runtime without this one, the stop waits for the client. */
function connectionsOf(server: object): readonly Connection[] {
  const symbols = Object.getOwnPropertySymbols(server)
  const key = symbols.find(({ description }) => description === 'http.server.connections')
  const list = key && (Reflect.get(server, key) as { all?(): readonly Connection[] } | undefined)
  return list?.all?.() ?? []
}

/** An HTTPS server lists a connection only after its handshake, while the process has all of them. */
function beforeTls(server: Server): readonly Socket[] {
  if (server.keepAliveTimeout === undefined || !has(server, 'addContext')) return []
  const host = globalThis.process as { _getActiveHandles?(): readonly Socket[] } | undefined
  return (host?._getActiveHandles?.() ?? []).filter((socket) => socket.server === server)
}
