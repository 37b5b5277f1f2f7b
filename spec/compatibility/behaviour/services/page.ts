import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { Duplex } from 'node:stream'
import type { SchedulerLike } from 'rxjs'
import type { Caller } from 'rxraft/client/websocket'
import type { ClusterWith } from 'rxraft/testing'
import { WebSocket, WebSocketServer } from 'ws'
import { socketTo } from '../../../adapters/client/web/virtualLink.ts'
import type { Library } from '../machine.ts'
import { Logins } from './logins.ts'
import type { Command, Node, Query } from './machine.ts'
import type { Link, Proof } from './steps.ts'

const [LATENCY_MS, BLOCKED_MS] = [5, 2_000]

/** A client with a login, and the servers' WebSockets, in virtual time. */
export class Page {
  readonly logins: Logins
  readonly client
  readonly #listening = new Map<string, Server>()
  readonly #cuts = new Map<() => void, string>()
  #isOffline = false
  #blockedUntil = 0

  constructor(
    private readonly library: Library,
    servers: ClusterWith<Node>,
    private readonly scheduler: SchedulerLike,
    proof: Proof,
    known = servers.ids,
  ) {
    const logins = (this.logins = new Logins(proof))
    for (const id of servers.ids) servers.watch(id, (node) => this.#serve(node)).subscribe()
    const dial = (url: string) => this.#dial(new URL(url).hostname)
    class Socket extends WebSocket {
      constructor(url: string, protocols: string[]) {
        const headers = proof === 'cookie' ? { cookie: logins.present() ?? '' } : {}
        super(url, protocols, { headers, createConnection: () => dial(url) as never })
      }
    }
    this.client = library.connect<unknown, Command, unknown, Query, string>({
      ...{ servers: known.map((id) => `ws://${id}/clients`), cluster: 'shop' },
      ...{ insecureTrustNetwork: true, scheduler, random: () => 0.5 },
      // A bound class hides that it is of `ws`, so the client looks up no name.
      WebSocket: Socket.bind(null),
      ...(proof !== 'cookie' && { token: () => logins.present() }),
    })
  }

  change(link: Link['do']): void {
    if (link === 'reconnect') return this.client.reconnect()
    if (link === 'blocked') return void (this.#blockedUntil = this.scheduler.now() + BLOCKED_MS)
    this.#isOffline = link === 'offline'
    if (this.#isOffline) for (const cut of this.#cuts.keys()) cut()
  }

  #serve(node: Node) {
    const { rx, jobs, serveWebSockets, tokenOf } = this.library
    const userOf = (request: IncomingMessage) =>
      this.logins.userOf(tokenOf(request) ?? request.headers.cookie)
    function sign(given: Command | Query, { request }: Caller) {
      const call = given as { user?: string; text?: string }
      const user = userOf(request!)
      if (user === undefined) return 'log in first'
      if (!Array.isArray(call)) call.user = user
      return call.text?.startsWith('forbidden') !== true || 'this text is forbidden'
    }
    const server = createServer()
    this.#listening.set(node.id, server)
    return serveWebSockets(node, {
      ...{ cluster: 'shop', server, WebSocketServer, scheduler: this.scheduler },
      watch: jobs.serveCoordination(node).watch,
      checkRequest: (request) => (userOf(request) ? undefined : 'log in first'),
      allow: { command: sign, query: sign, watch: () => true },
    }).pipe(
      rx.finalize(() => {
        this.#listening.delete(node.id)
        for (const [cut, id] of this.#cuts) if (id === node.id) cut()
      }),
    )
  }

  #dial(id: string): Duplex {
    const { scheduler } = this
    const lane = (to: () => Duplex, heldUntil: () => number) => (bytes: Buffer | null) => {
      if (!this.#cuts.has(cut) && bytes !== null) return
      const delay = LATENCY_MS + Math.max(0, heldUntil() - scheduler.now())
      scheduler.schedule(() => to().readableEnded || to().push(bytes), delay)
    }
    const [up, down] = [
      lane(
        () => far,
        () => 0,
      ),
      lane(
        () => near,
        () => this.#blockedUntil,
      ),
    ]
    const cut = (): void => void (this.#cuts.delete(cut) && (up(null), down(null)))
    const near: Duplex = socketTo((bytes) => (bytes === null ? cut() : up(bytes)))
    const far: Duplex = socketTo((bytes) => (bytes === null ? cut() : down(bytes)))
    this.#cuts.set(cut, id)
    const server = this.#listening.get(id)
    if (this.#isOffline || server === undefined) cut()
    else server.emit('connection', far)
    return near
  }
}
