import { interval, Subscription } from 'rxjs'
import type { ConnectionFailure } from '../../net/failure.ts'
import { MAX_MISSED_PINGS } from '../../net/keepAlive.ts'
import type { Announcement } from './announcements.ts'
import type { ClientConfig } from './clientConfig.ts'
import type { Endpoint } from './endpoint.ts'
import {
  ServerConnection,
  type Codecs,
  type ConnectionOwner,
  type LeaderInfo,
  type RequestHandler,
} from './serverConnection.ts'

export interface ServerPoolOptions {
  readonly servers: readonly Endpoint[]
  /** Reads an address that a server told. Throws `ConfigError` for one that must not be dialled. */
  readonly locate: (address: string) => Endpoint
  readonly codecs: Codecs
}

/** Sends requests through the pool. */
export interface PoolOwner {
  /** No answer will come to these requests. */
  recover(handlers: readonly RequestHandler[]): void
  /** A server may take what was refused before. */
  resume(): void
  /** The servers refuse this client. */
  refuseAll(reason: ConnectionFailure): void
  drained(): void
  /** A good moment to acknowledge results. */
  ticked(): void
}

/** Servers that others told of, at most. */
const MAX_DISCOVERED_SERVERS = 64

/** Keeps a connection to each address, and chooses the one that gets the requests. */
export class ServerPool implements ConnectionOwner {
  /** The server that gets commands and queries. */
  route: ServerConnection | undefined
  readonly servers: ServerConnection[] = []
  readonly #announcements: Announcement[] = []
  readonly #running = new Subscription()

  constructor(
    private readonly config: ClientConfig,
    private readonly options: ServerPoolOptions,
    private readonly owner: PoolOwner,
  ) {
    for (const endpoint of options.servers) this.#add(endpoint)
  }

  get isClosed(): boolean {
    return this.#running.closed
  }

  get #open(): ServerConnection[] {
    return this.servers.filter(({ isOpen }) => isOpen)
  }

  /** The server for a stream. One that knows no leader may be cut off from what is committed. */
  get serverToWatch(): ServerConnection | undefined {
    return this.route ?? this.#open.find(({ knowsLeader }) => knowsLeader) ?? this.#open[0]
  }

  start(): void {
    const ticks$ = interval(this.config.idleTimeout / MAX_MISSED_PINGS, this.config.scheduler)
    this.#running.add(
      ticks$.subscribe(() => {
        for (const server of this.servers) server.checkHeartbeat()
        this.owner.ticked()
      }),
    )
    for (const server of [...this.servers]) server.start()
  }

  /** Returns the requests that were in flight. */
  close(): RequestHandler[] {
    this.#running.unsubscribe()
    for (const server of this.servers) server.stop()
    return this.servers.flatMap((server) => server.recallAll())
  }

  announce(announcement: Announcement): void {
    this.#announcements.push(announcement)
    announcement.update(this.servers)
  }

  changed(): void {
    const leader = latestLeader(this.#open)
    if (leader !== undefined) this.#discover(leader.address)
    this.#routeTo(this.#open.find((it) => it.isLeading && it.leaderInfo!.term === leader?.term))
    for (const announcement of this.#announcements) announcement.update(this.servers)
    this.owner.resume()
  }

  lost(reason: ConnectionFailure, handlers: readonly RequestHandler[]): void {
    if (this.isClosed) return
    if (this.route?.isOpen === false) this.route = undefined
    this.owner.recover(handlers)
    if (this.servers.every(({ failure }) => failure?.code === 'peer-refused'))
      this.owner.refuseAll(reason)
  }

  drained(): void {
    this.owner.drained()
  }

  #routeTo(route: ServerConnection | undefined): void {
    if (route === undefined || route === this.route) return
    this.route = route
    this.owner.recover(this.servers.flatMap((it) => (it === route ? [] : it.recallAll())))
  }

  #discover(address: string): void {
    const { servers, locate } = this.options
    if (address === '' || this.servers.length >= servers.length + MAX_DISCOVERED_SERVERS) return
    try {
      this.#add(locate(address))?.start()
    } catch {
      // Ignore an address that must not be dialled: the configured servers may do.
    }
  }

  /** Returns the new connection, or `undefined` if there is one to this address already. */
  #add(endpoint: Endpoint): ServerConnection | undefined {
    if (this.servers.some((it) => it.endpoint.name === endpoint.name)) return undefined
    const server = new ServerConnection(endpoint, this.config, this.options.codecs, this)
    this.servers.push(server)
    return server
  }
}

const latestLeader = (open: readonly ServerConnection[]): LeaderInfo | undefined =>
  open
    .flatMap(({ knowsLeader, leaderInfo }) => (knowsLeader ? [leaderInfo!] : []))
    .sort((a, b) => b.term - a.term)[0]
