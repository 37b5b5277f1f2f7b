import { noop, Observable, timer, type SchedulerLike } from 'rxjs'
import { has } from '../../lib/options/values.ts'

type Listener = (request: unknown, response: { shouldKeepAlive: boolean }) => void

/** What `close()` of a server of Node.js returns in place of a promise: the server. */
interface Server {
  keepAliveTimeout?: number
  closeIdleConnections?: (this: Server) => void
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
    // A framework closes its server later.
    subscriber.add(
      replaceIdleClose(server, (_, closeNow) => closeIdleSoon(server, scheduler) || closeNow()),
    )
    server.once('close', () => subscriber.complete())
    return timer(KEEP_ALIVE_MS, scheduler).subscribe(() => {
      // Browsers open connections in advance. Node.js counts them as busy until their first request ends.
      const sockets = [...connectionsOf(server).map(({ socket }) => socket), ...beforeTls(server)]
      for (const socket of sockets) if (socket?.bytesRead === 0) socket.destroy()
    })
  })
}

/** A task calls `close()` before it returns its server, so only the class can be reached in time. */
export function sparingIdleConnections(task: () => unknown, scheduler: SchedulerLike): unknown {
  const closed: Server[] = []
  const restores = ['node:http', 'node:https'].map((name) => {
    const module = globalThis.process?.getBuiltinModule?.(name) as
      { Server: { prototype: Server } } | undefined
    return module && replaceIdleClose(module.Server.prototype, (server) => closed.push(server))
  })
  let result: unknown
  try {
    return (result = task())
  } finally {
    for (const restore of restores) restore?.()
    for (const server of closed)
      if (server !== result || !closeIdleSoon(server, scheduler)) server.closeIdleConnections!()
  }
}

/** Returns a function that undoes it. */
function replaceIdleClose(
  owner: Server,
  close: (server: Server, closeNow: () => void) => unknown,
): () => void {
  const closeNow = owner.closeIdleConnections
  if (closeNow === undefined) return noop
  Reflect.set(owner, 'closeIdleConnections', function (this: Server) {
    close(this, () => closeNow.call(this))
  })
  return () => Reflect.set(owner, 'closeIdleConnections', closeNow)
}

/** `close()` would reset an idle connection although its next request may be on the way. Returns whether there is one. */
function closeIdleSoon(server: Server, scheduler: SchedulerLike): boolean {
  const idle = connectionsOf(server, 'idle').flatMap(({ socket }) =>
    socket && !socket._httpMessage ? { socket, bytesRead: socket.bytesRead } : [],
  )
  if (idle.length === 0) return false
  scheduler.schedule(() => {
    for (const { socket, bytesRead } of idle) if (socket.bytesRead === bytesRead) socket.destroy()
  }, KEEP_ALIVE_MS)
  return true
}

interface Socket {
  /** The response in progress. */
  readonly _httpMessage?: unknown
  readonly server?: unknown
  readonly bytesRead: number
  destroy(): unknown
}

interface Connection {
  readonly socket?: Socket | null
}

/** Node.js has no public list. In a runtime without this one, the stop waits for the client. */
function connectionsOf(server: object, which: 'all' | 'idle' = 'all'): readonly Connection[] {
  const symbols = Object.getOwnPropertySymbols(server)
  const key = symbols.find(({ description }) => description === 'http.server.connections')
  const list =
    key &&
    (Reflect.get(server, key) as Partial<Record<string, () => readonly Connection[]>> | undefined)
  return list?.[which]?.() ?? []
}

/** An HTTPS server lists a connection only after its handshake, while the process has all of them. */
function beforeTls(server: Server): readonly Socket[] {
  if (server.keepAliveTimeout === undefined || !has(server, 'addContext')) return []
  const host = globalThis.process as { _getActiveHandles?(): readonly Socket[] } | undefined
  return (host?._getActiveHandles?.() ?? []).filter((socket) => socket.server === server)
}
