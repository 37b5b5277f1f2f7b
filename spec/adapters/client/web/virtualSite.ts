import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { createServer, type Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { BehaviorSubject, filter, pipe } from 'rxjs'
import { onTestFinished } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import type { RaftNode } from 'rxraft'
import { connect, type ConnectOptions } from 'rxraft/client'
import { serveWebSockets, type ServeWebSocketsOptions } from 'rxraft/client/websocket'
import { serveCoordination } from 'rxraft/coordination'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import { latency, network, type Partition } from 'rxraft/transport/memory'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import type { Library } from '../../../../tools/rig/released.ts'
import { handleOf } from '../../../extensions/thread/inProcess.ts'
import { raft } from '../../../support/standIn.ts'
import { shop } from './shop.ts'
import { FAST, Lane, socketTo } from './virtualLink.ts'
import { ALLOW_ALL } from '../../../support/allowAll.ts'

export const IDS = ['a', 'b', 'c']

/** Milliseconds between two turns of the event loop. */
const STEP = 10

/** As nginx by default. */
const PROXY_IDLE_MS = 60_000

/** How clients reach the servers. */
export interface Path {
  readonly hosts: readonly string[]
  /** The servers that a connection tries, in order. */
  readonly choose: (host: string, dial: number, home: string) => readonly string[]
  /** It sets forwarded headers, and tries the next server after a 503. */
  readonly isProxy: boolean
  /** Round trips before the HTTP request. */
  readonly setup: number
}

const from = (first: number) => IDS.map((_, i) => IDS[(first + i) % IDS.length]!)
const roundRobin: Path = {
  hosts: ['shop'],
  choose: (_, dial) => from(dial),
  isProxy: true,
  setup: 1,
}

export const PATHS = {
  direct: { hosts: IDS, choose: (host) => [host], isProxy: false, setup: 1 },
  'round robin': roundRobin,
  ip_hash: { ...roundRobin, choose: (_, __, home) => from(IDS.indexOf(home)) },
  'TLS at the proxy': { ...roundRobin, setup: 3 },
  'a shared port': { ...roundRobin, isProxy: false },
} satisfies Record<string, Path>

interface Running {
  readonly node: RaftNode<unknown, unknown, unknown, unknown>
  readonly http: Server
  readonly kill: () => void
}

/** One connection of a client. */
interface Dial {
  readonly at: number
  readonly host: string
  readonly up: Lane
  server?: string | undefined
  /** Its bytes vanish, and neither end is told. */
  isDead?: boolean
  readonly cut: () => void
  /** Holds back the client's bytes, also beyond its end. The returned function delivers them. */
  readonly stall: () => () => void
}

/** Three servers and their clients, with real HTTP and WebSockets, on a network in virtual time. */
export class VirtualSite {
  readonly clock = new VirtualClock()
  readonly dials: Dial[] = []
  readonly #partitions$ = new BehaviorSubject<Partition>(undefined)
  readonly running = new Map<string, Running>()
  /** Hosts whose packets vanish. */
  readonly unreachable = new Set<string>()
  /** Servers that the others hear, and that hear nothing. */
  readonly deaf = new Set<string>()
  /** Whether the leader's replies to forwarded commands get lost. */
  losesReplies = false
  speed = FAST
  leader = ''
  /** The server to which `ip_hash` sends the clients. */
  home = 'a'
  readonly #knownLeaders = new Map<string, string | undefined>()
  readonly #random: () => number
  readonly #disks = new Map(IDS.map((id) => [id, memoryDisk()]))
  readonly #peers = network({
    scheduler: this.clock,
    partitions$: this.#partitions$,
    link: () => latency(2, this.clock),
  })

  private constructor(
    private readonly path: Path,
    private readonly options: Partial<ServeWebSocketsOptions<unknown, unknown>>,
    seed: number,
    private readonly limits: {
      readonly maxSessions?: number
      readonly machine?: object
      readonly log?: false
      /** Whether clients reach each node through the handle of a thread. */
      readonly hasHandles?: boolean
      /** That of another release. */
      readonly server?: Pick<Library, 'serveWebSockets'>
    },
  ) {
    this.#random = seeded(seed)
  }

  static async open(
    path: Path,
    options: VirtualSite['options'] = {},
    seed = 1,
    limits: VirtualSite['limits'] = {},
  ): Promise<VirtualSite> {
    const site = new VirtualSite(path, options, seed, limits)
    onTestFinished(() => IDS.forEach((id) => site.kill(id)))
    for (const id of IDS) site.start(id)
    await site.until(() => site.leader !== '')
    await site.pass(500)
    // With some seeds, a second candidate deposes the first leader at once.
    await site.until(() => IDS.every((id) => site.#knownLeaders.get(id) === site.leader))
    site.home = site.follower
    return site
  }

  get follower(): string {
    return IDS.find((id) => id !== this.leader)!
  }

  start(id: string): void {
    const { hasHandles, server = { serveWebSockets }, ...limits } = this.limits
    const node = raft({
      id,
      members: IDS,
      machine: shop,
      storage: memory(this.#disks.get(id)),
      transport: pipe(
        filter(({ to }) => !this.deaf.has(to)),
        filter(({ message }) => !(this.losesReplies && message.type === 'forwarded')),
        this.#peers.join(id),
      ),
      heartbeat: 200,
      electionTimeout: [600, 1_200],
      scheduler: this.clock,
      random: this.#random,
      ...(limits as object),
    }) as unknown as Running['node']
    node.leader$.subscribe((leader) => {
      this.#knownLeaders.set(id, leader?.id)
      if (leader?.id === id) this.leader = id
    })
    const http = createServer()
    const served = hasHandles ? (handleOf(node).node as unknown as typeof node) : node
    const { watch } = serveCoordination(served)
    const options = { cluster: 'shop', server: http, WebSocketServer, watch, scheduler: this.clock }
    const serving = server
      .serveWebSockets(served, {
        allow: ALLOW_ALL,
        ...options,
        ...this.options,
      })
      .subscribe()
    const connected = node.connect()
    const kill = () => [serving, connected].forEach((it) => it.unsubscribe())
    this.running.set(id, { node, http, kill })
  }

  partition(groups: Partition): void {
    this.#partitions$.next(groups)
  }

  kill(id: string): void {
    for (const dial of this.dials) if (dial.server === id) dial.cut()
    this.running.get(id)?.kill()
    this.running.delete(id)
  }

  readonly client = (
    options: Partial<ConnectOptions> = {},
    connectTo = connect,
    cookie = (): string => '',
  ) => {
    const dial = (url: string) => this.#dial(new URL(url).hostname)
    class Socket extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(url, protocols, {
          createConnection: () => dial(url) as never,
          headers: cookie() ? { cookie: cookie() } : {},
        })
      }
    }
    const client = connectTo({
      servers: this.path.hosts.map((host) => `ws://${host}/clients`),
      cluster: 'shop',
      insecureTrustNetwork: true,
      // A bound class hides that it is of `ws`, so the client looks up no name.
      WebSocket: Socket.bind(null),
      scheduler: this.clock,
      random: this.#random,
      ...options,
    })
    onTestFinished(() => client.close())
    return client
  }

  /** Returns the milliseconds that have passed. */
  async until(isDone: () => boolean, limit = 300_000): Promise<number> {
    const begin = this.clock.now()
    while (!isDone()) {
      if (this.clock.now() - begin > limit) throw new Error(`never true: ${String(isDone)}`)
      this.clock.runUntil(this.clock.now() + STEP)
      await setImmediate()
    }
    return this.clock.now() - begin
  }

  async pass(ms: number): Promise<void> {
    const end = this.clock.now() + ms
    await this.until(() => this.clock.now() >= end, Infinity)
  }

  /** Lets time pass until the promise has settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => (isSettled = true))
    await this.until(() => isSettled)
    return promise
  }

  #dial(host: string): Duplex {
    const { clock, speed, path } = this
    const lane = () => new Lane(clock, speed, clock.now() + path.setup * speed.roundTrip)
    const [up, down] = [lane(), lane()]
    const candidates = [...path.choose(host, this.dials.length, this.home)]
    let far: Duplex | undefined
    let isCut = false
    const cut = (): void => {
      if (isCut) return
      far?.push(null)
      toClient(null)
      isCut = true
    }
    let idle = clock.after(PROXY_IDLE_MS, cut)
    const toClient = (bytes: Buffer | null): void => {
      if (isCut) return
      clock.cancel(idle)
      idle = clock.after(PROXY_IDLE_MS, cut)
      down.send(bytes, (packet) => dial.isDead || near.push(packet))
    }
    const tryNext = (request: string): void => {
      dial.server = candidates.shift()
      if (dial.server === undefined) return cut()
      const { http } = this.running.get(dial.server) ?? {}
      if (!http?.listenerCount('upgrade')) return tryNext(request)
      const socket: Duplex = (far = socketTo((bytes) => {
        if (socket !== far) return
        if (bytes === null) cut()
        else if (path.isProxy && bytes.toString('latin1', 0, 12) === 'HTTP/1.1 503')
          tryNext(request)
        else toClient(bytes)
      }))
      http.emit('connection', socket)
      socket.push(request)
    }
    const toServer = (packet: Buffer | null): void => {
      if (isCut || dial.isDead) return
      if (held !== undefined) return void held.push(packet)
      const header = path.isProxy ? '\r\nX-Forwarded-For: 127.0.0.1\r\n' : '\r\n'
      if (packet === null) cut()
      else if (far === undefined) tryNext(String(packet).replace('\r\n', header))
      else far.push(packet)
    }
    let held: (Buffer | null)[] | undefined
    const stall = () => {
      held ??= []
      return (): void => {
        const packets = held ?? []
        held = undefined
        // The end comes later than the bytes before it, so that the server has the time to act on them.
        for (const packet of packets)
          if (packet === null) clock.after(1_000, cut)
          else toServer(packet)
      }
    }
    const near = socketTo((bytes) => up.send(bytes, toServer))
    const dial: Dial = { at: clock.now(), host, up, cut, stall, isDead: this.unreachable.has(host) }
    this.dials.push(dial)
    return near
  }
}
