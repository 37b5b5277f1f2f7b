import { request, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { raft, type Message, type RaftOptions, type Transport } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import {
  concatMap,
  filter,
  from,
  ignoreElements,
  interval,
  map,
  merge,
  type Observable,
  Subscription,
} from 'rxjs'
import { expect } from 'vitest'
import { LogClock } from '../../kv/store/clock.ts'
import { Contacts } from '../../extensions/admin/monitoring/contacts.ts'
import { expireKeys } from '../../kv/store/expiry.ts'
import { Forwarder } from '../../extensions/admin/http/forwarding.ts'
import { ChangeBuffer, type ChangeBufferLimits } from '../../kv/changes/changeBuffer.ts'
import { createApiServer, type ApiServerOptions } from '../../kv/http/apiServer.ts'
import { store } from '../../kv/store/machine.ts'
import type { Store } from '../../kv/store/state.ts'
import type { QueryResult, Command, Query, Result, StoreNode } from '../../kv/store/types.ts'
import { nodeRoutes, type NodeServices } from '../../extensions/admin/routes.ts'
import { storeRoutes } from '../../kv/http/routes.ts'
import type { KeyServices } from '../../kv/http/service.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { page } from '../../extensions/admin/application/page.ts'
import { pageRoutes } from '../../extensions/admin/http/pageRoutes.ts'

/** Matchers without the type `any`. */
export const aText: unknown = expect.any(String)
export const aNumber: unknown = expect.any(Number)
export const containing = (text: string): unknown => expect.stringContaining(text)

export interface Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly text: string
  /** Body as JSON. */
  readonly json: Readonly<Record<string, unknown>>
}

export interface AskOptions {
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
}

/** Sends a request with exactly this path. */
export function ask(base: string, path: string, options: AskOptions = {}): Promise<Reply> {
  const { method = 'GET', headers = {}, body } = options
  return new Promise((resolve, reject) => {
    const outgoing = request(base, { method, path, headers, agent: false }, (response) => {
      buffer(response).then((bytes) => {
        const text = bytes.toString()
        const isJson = text !== '' && response.headers['content-type'] === 'application/json'
        const json = (isJson ? JSON.parse(text) : {}) as Reply['json']
        resolve({ status: response.statusCode!, headers: response.headers, text, json })
      }, reject)
    })
    outgoing.on('error', reject)
    outgoing.end(body)
  })
}

/** Makes a server listen on 127.0.0.1, by default on a free port. */
export async function listen(server: Server, port = 0): Promise<string> {
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

export interface Running {
  readonly url: string
  readonly node: StoreNode
  readonly server: Server
  /** Unsubscribing stops the node. */
  readonly life: Subscription
  readonly history: ChangeBuffer
  readonly ask: (path: string, options?: AskOptions) => Promise<Reply>
  readonly put: (key: string, body: string, headers?: Record<string, string>) => Promise<Reply>
  /** Number of connected clients. */
  readonly clients: () => Promise<number>
  readonly stop: () => void
}

type Options = Partial<RaftOptions<Store, Command, Result, Query, QueryResult>>

const running: Running[] = []

/** Addresses of two servers, as the configuration stores them. */
export const places = {
  a: '127.0.0.1:7001 http://127.0.0.1:8001',
  b: '127.0.0.1:7002 http://127.0.0.1:8002',
}

const quick = { heartbeat: 5, electionTimeout: [10, 20] as const }

/** Starts the HTTP API with a real node. Default: a cluster of one, in memory. */
export async function start(
  options: Options & {
    readonly limits?: ChangeBufferLimits
    readonly service?: Partial<KeyServices & NodeServices & ApiServerOptions>
    readonly port?: number
    readonly elapsed?: () => number
    /** Whether to forward requests to the leader. Default: false. */
    readonly isForwarding?: boolean
    /** Authority that signed the leader's certificate. */
    readonly ca?: string
  } = {},
): Promise<Running> {
  const { limits, service, port, elapsed, isForwarding = false, ca, ...rest } = options
  const node = raft({
    id: 'a',
    machine: store,
    addresses: places,
    storage: memory(),
    ...quick,
    ...rest,
  })
  const history = new ChangeBuffer(node, limits)
  const clock = new LogClock(node, elapsed)
  const cluster = 'rxraft'
  const contacts = new Contacts(node)
  const forwarder = isForwarding && { forwarder: new Forwarder(node, () => ca) }
  const own = { node, cluster, contacts, changes: history, clock, maxValueBytes: 1024 * 1024 }
  const services = { ...own, ...service, ...forwarder }
  const routes = {
    ...nodeRoutes(services),
    ...storeRoutes(services),
    ...pageRoutes({ node, page }),
  }
  const server = createApiServer({ ...services, routes })
  const url = await listen(server, port)
  const connection = new Subscription()
  connection.add(expireKeys(node, clock, 20).subscribe({ error: () => undefined }))
  connection.add(node.connect())
  const item: Running = {
    url,
    node,
    server,
    life: connection,
    history,
    ask: (path, more) => ask(url, path, more),
    put: (key, body, headers = {}) => ask(url, `/kv/${key}`, { method: 'PUT', body, headers }),
    clients: () =>
      new Promise((resolve) => server.getConnections((_error, count) => resolve(count))),
    stop: () => {
      connection.unsubscribe()
      server.close()
      server.closeAllConnections()
    },
  }
  running.push(item)
  return item
}

/** Starts a server, and waits until it leads. */
export async function leading(...args: Parameters<typeof start>): Promise<Running> {
  const running = await start(...args)
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  return running
}

export function stopAll(): void {
  for (const item of running.splice(0)) item.stop()
}

const three = { members: ['a', 'b', 'c'], heartbeat: 20, electionTimeout: [60, 90] as const }

/** A member whose peers never respond. */
export const alone = (): Options => ({
  ...three,
  storage: memory(),
  transport: (outbound$) => outbound$.pipe(ignoreElements()),
})

/** A member that gets heartbeats from its leader b. */
export const led = (): Options => ({
  ...three,
  storage: memory(),
  transport: fromB((outbound$) =>
    merge(
      outbound$.pipe(ignoreElements()),
      interval(10).pipe(
        map((round): Message => ({ type: 'heartbeat', term: 7, commit: 0, commitTerm: 0, round })),
      ),
    ),
  ),
})

/** A member that b elects, while b never acknowledges entries. */
export const stuck = (answer = assent): Options => ({
  ...three,
  storage: memory(),
  transport: fromB((outbound$) =>
    outbound$.pipe(
      filter(({ to }) => to === 'b'),
      concatMap(({ message }) => from(answer(message))),
    ),
  ),
})

function assent(message: Message): Message[] {
  const { type, term } = message
  if (type === 'requestVote') return [{ type: 'vote', term, pre: message.pre, granted: true }]
  if (type === 'heartbeat') return [{ type: 'heartbeatReply', term, round: message.round }]
  return []
}

/**
 * As `assent`, but b acknowledges entry 1, which names the cluster. Before that, no command enters
 * the log.
 */
export function assentAtFirst(message: Message): Message[] {
  const isFirst = message.type === 'append' && message.prevIndex === 0 && message.batches.length > 0
  return isFirst ? [{ type: 'appended', term: message.term, match: 1 }] : assent(message)
}

type Outbound = Parameters<Transport>[0]

function fromB(say: (outbound$: Outbound) => Observable<Message>): Transport {
  return (outbound$) => say(outbound$).pipe(map((message) => ({ from: 'b', to: 'a', message })))
}
