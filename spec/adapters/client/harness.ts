import { connect as dial, createServer, type Socket } from 'node:net'
import { lastValueFrom } from 'rxjs'
import { onTestFinished } from 'vitest'
import { createWebSocketStream, WebSocket } from 'ws'
import { connect, type ClientFor, type ConnectOptions } from '../../../adapters/client.ts'
import { resolveClientConfig } from '../../../adapters/client/connect/clientConfig.ts'
import { nodeWebSocketConnector } from '../../../adapters/client/connect/nodeWebSockets.ts'
import { tcpConnector } from '../../../adapters/client/connect/tcpConnector.ts'
import type { ConnectionFailure } from '../../../adapters/net/failure.ts'
import { KnownNames } from '../../../adapters/net/knownNames.ts'
import { clientClusterName } from '../../../adapters/client/protocol/codes.ts'
import { serveClients, type ServeClientsOptions } from '../../../adapters/client/server.ts'
import { TOKEN } from '../../../adapters/client/protocol/token.ts'
import { SUBPROTOCOL } from '../../../adapters/client/protocol/webSocketStream.ts'
import { serveWebSockets, type ServeWebSocketsOptions } from '../../../adapters/client/websocket.ts'
import { memory } from '../../../adapters/storage/memory.ts'
import { network } from '../../../adapters/transport/memory.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import type { Machine, RaftNode, RaftOptions } from '../../../node/main.ts'
import { RawClient } from '../transport/rawClient.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { raft } from '../../support/standIn.ts'
import { READS_CODES } from '../../../adapters/client/protocol/refusals.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

/** A counter that returns its new value in words. It throws for 1000. */
export const counter: Machine<number, number, string, string, number> = {
  initial: 0,
  apply: (count, by) => {
    if (by === 1000) throw new Error('too much')
    return [count + by, `counted to ${count + by}`]
  },
  query: (count) => count,
}

type Node = RaftNode<number, string, string, number>

export interface TestServer {
  readonly id: string
  readonly node: Node
  /** The address for clients. */
  readonly address: string
  readonly notices: readonly Notice[]
  /** Stops the server at once, as a crash does. Its disk is lost. */
  stop(): void
}

type Options = Partial<ServeClientsOptions<number, string, string>> &
  Partial<Omit<ServeWebSocketsOptions<number, string, string>, 'server'>>
type Connect = Partial<ConnectOptions<number, number, string, string, number>>
type TestClient = ClientFor<unknown, number, string, string, number>

/** A single server waits for one election timeout too, and cannot lose its leadership. */
const ALONE = { heartbeat: 5, electionTimeout: [10, 20] } as const
const TOGETHER = { heartbeat: 20, electionTimeout: [100, 200] } as const

type WireName = 'tcp' | 'ws'

let wireName: WireName = 'tcp'

/** Lets all clients and servers of a spec use this kind of connection. */
export function useWire(name: WireName): void {
  wireName = name
}

/** The same for one test. */
export function useWireHere(name: WireName): void {
  const before = wireName
  wireName = name
  onTestFinished(() => useWire(before))
}

/** A cluster of counters in this process. Each server has a port for clients. */
export class TestCluster {
  readonly all: TestServer[] = []

  /** Starts the servers, and waits until one leads. */
  static async open(
    ids = 'abc',
    options: Options | ((id: string) => Options) = {},
    more: Partial<RaftOptions<number, number, string, string, number>> = {},
  ): Promise<TestCluster> {
    const sites = new TestCluster()
    const net = network()
    onTestFinished(() => sites.all.forEach((site) => site.stop()))
    for (const id of ids) {
      const node = raft({
        id,
        members: [...ids],
        machine: counter,
        transport: net.join(id),
        storage: memory(),
        ...(ids.length === 1 ? ALONE : TOGETHER),
        ...more,
      })
      sites.all.push(await site(node, typeof options === 'function' ? options(id) : options))
    }
    await sites.leader()
    return sites
  }

  get addresses(): string[] {
    return this.all.map(({ address }) => address)
  }

  leader(): Promise<TestServer> {
    return eventually(() => this.all.find(({ node }) => leads(node)))
  }

  /** Resolves with the new leader. */
  async changeLeader(): Promise<TestServer> {
    const before = await this.leader()
    return eventually(async () => {
      const leader = await this.leader()
      if (leader !== before) return leader
      await lastValueFrom(leader.node.transfer()).catch(() => undefined)
    })
  }

  async follower(): Promise<TestServer> {
    const { id } = await this.leader()
    return this.all.find((site) => site.id !== id)!
  }

  client(options: Connect = {}): TestClient {
    return clientOf({ servers: this.addresses, ...options })
  }
}

/** A client that is closed when the test ends. */
export function clientOf(options: Connect & { servers: readonly string[] }): TestClient {
  const client = connect({
    cluster: 'shop',
    machine: counter,
    WebSocket,
    ...options,
  })
  onTestFinished(() => client.close())
  return client
}

/** Makes one handshake, and resolves with its failure. A connection stays open until the test ends. */
export function dialOnce(
  address: string,
  options: Connect = {},
): Promise<ConnectionFailure | undefined> {
  const config = resolveClientConfig({ cluster: 'shop', ...options })
  const names = new KnownNames(config.scheduler)
  const web = nodeWebSocketConnector(config, options.WebSocket ?? WebSocket, names)
  const endpoint = web(address) ?? tcpConnector(config, names)(address)!
  return new Promise((resolve) => {
    const dialling = endpoint.connect().subscribe({
      next: ({ connection }) => {
        connection.receive = () => undefined
        onTestFinished(() => void connection.socket.destroy())
        resolve(undefined)
      },
      error: resolve,
    })
    onTestFinished(() => dialling.unsubscribe())
  })
}

/** Starts a node with a port for clients. */
export async function site(node: Node, options: Options): Promise<TestServer> {
  const notices: Notice[] = []
  const port = { allow: ALLOW_ALL, cluster: 'shop', listen: '127.0.0.1:0', ...options }
  const notices$ = wireName === 'tcp' ? serveClients(node, port) : serveWebSockets(node, port)
  const serving = notices$.subscribe({
    next: (notice) => notices.push(notice),
    error: () => undefined,
  })
  const running = node.connect()
  const said = await eventually(() => notices.find(({ code }) => code === 'listening'))
  const where = /\S+$/.exec(said.message)![0]
  const address = wireName === 'tcp' ? where : `ws://${where}/clients`
  const stop = (): void => {
    serving.unsubscribe()
    running.unsubscribe()
  }
  return { id: node.id, node, address, notices, stop }
}

function leads({ status$ }: Node): boolean {
  let isLeading = false
  const next = ({ role }: { readonly role: string }): boolean => (isLeading = role === 'leader')
  status$
    .subscribe({ next, error: () => undefined, complete: () => (isLeading = false) })
    .unsubscribe()
  return isLeading
}

/** The hello of a client. */
export const HELLO = { cluster: clientClusterName('shop'), from: 'x', to: READS_CODES }

/** A raw connection to a server's port for clients. */
export function connectRaw({ address }: Pick<TestServer, 'address'>, token?: string): RawClient {
  if (address.startsWith('ws')) {
    const socket = new WebSocket(address, [SUBPROTOCOL, ...(token ? [TOKEN + token] : [])])
    const stream = createWebSocketStream(socket)
    socket.on('close', () => stream.destroy())
    return new RawClient(stream as unknown as Socket)
  }
  const [host, port] = address.split(':') as [string, string]
  return new RawClient(dial(Number(port), host))
}

/** A proxy for a server. It can cut its connections, and drop what the server sends. */
export class Wire {
  isDeaf = false
  /** Bytes from the server after which a connection is cut, even in the middle of a frame. */
  cutAfter = Infinity
  connections = 0
  readonly #pairs: (readonly [Socket, Socket])[] = []

  private constructor(
    readonly address: string,
    /** Where new connections go. */
    public port: number,
  ) {}

  static async to(address: string): Promise<Wire> {
    const [place, host, port] = /([\d.]+):(\d+)/.exec(address)! as unknown as [
      string,
      string,
      string,
    ]
    const server = createServer()
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const own = `127.0.0.1:${(server.address() as { port: number }).port}`
    const wire = new Wire(address.replace(place, own), Number(port))
    server.on('connection', (near) => wire.#join(near, dial(wire.port, host)))
    onTestFinished(() => {
      server.close()
      wire.cut()
    })
    return wire
  }

  /** Lets another server take the place of the present one. */
  moveTo(address: string): void {
    this.port = Number(/:(\d+)/.exec(address)![1])
    this.cut()
  }

  /** Ends all connections. Clients can connect again. */
  cut(): void {
    for (const [near, far] of this.#pairs.splice(0)) {
      near.destroy()
      far.destroy()
    }
  }

  #join(near: Socket, far: Socket): void {
    this.connections++
    this.#pairs.push([near, far])
    near.on('error', () => undefined).on('close', () => far.destroy())
    far.on('error', () => undefined).on('close', () => near.destroy())
    near.on('data', (chunk) => far.write(chunk))
    let left = this.cutAfter
    far.on('data', (chunk: Buffer) => {
      if (this.isDeaf) return
      near.write(chunk.subarray(0, left))
      left -= chunk.length
      if (left < 0) near.end()
    })
  }
}
