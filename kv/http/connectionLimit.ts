import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { connectionEvent } from '../../extensions/admin/http/httpServer.ts'
import { unavailable, type HttpReply } from '../../extensions/admin/http/replies.ts'

/**
 * Maximum number of refused connections that wait for a request, and the maximum ms that they wait.
 */
const REFUSED = { count: 8, ms: 1_000 } as const

/** Milliseconds after which an idle connection may be closed to free its file descriptor. */
const IDLE_TIMEOUT = 5_000

/**
 * Refuses new connections while `mayConnect` returns false. A refused connection gets one response
 * with status 503.
 */
export class ConnectionLimit {
  readonly #seen = new WeakSet<Socket>()
  readonly #refused = new Set<Socket>()
  /** Time at which each idle connection finished its last request. */
  readonly #idle = new Map<Socket, number>()

  constructor(server: Server, mayConnect: () => boolean) {
    server.on('request', ({ socket }, response) => {
      this.#idle.delete(socket)
      response.once('close', () => {
        if (!socket.destroyed) this.#idle.set(socket, performance.now())
      })
    })
    // `ignoreUpgrade` emits the same socket again.
    server.on(connectionEvent(server), (socket: Socket) => {
      if (this.#seen.has(socket)) return
      this.#seen.add(socket)
      socket.once('close', () => this.#idle.delete(socket))
      if (!mayConnect()) this.#refuse(socket)
    })
  }

  /** Response to a request on a refused connection. `undefined` if the connection was admitted. */
  refusalOf(socket: Socket): HttpReply | undefined {
    if (!this.#refused.has(socket)) return undefined
    this.#closeIdle()
    const reply = unavailable('too-many-connections', 'too many connections: use another server')
    return { ...reply, headers: { ...reply.headers, connection: 'close' } }
  }

  /** Clients with idle connections connect again when they need to. */
  #closeIdle(): void {
    const now = performance.now()
    for (const [socket, since] of this.#idle) if (now - since > IDLE_TIMEOUT) socket.destroy()
  }

  #refuse(socket: Socket): void {
    if (this.#refused.size >= REFUSED.count) return void socket.destroy()
    this.#refused.add(socket)
    const late = setTimeout(() => socket.destroy(), REFUSED.ms)
    socket.once('close', () => {
      clearTimeout(late)
      this.#refused.delete(socket)
    })
  }
}
