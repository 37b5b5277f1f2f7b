import {
  Agent,
  request,
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http'
import { Agent as SecureAgent, request as requestSecurely } from 'node:https'
import { pipeline } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { Unanswered, type Leader, type NodeId } from 'rxraft'
import {
  BehaviorSubject,
  filter,
  firstValueFrom,
  merge,
  NEVER,
  switchMap,
  take,
  timer,
  type Observable,
} from 'rxjs'
import { SECOND_PASS, tlsOptionsFor } from '../access/credentials.ts'
import type { AnyNode } from '../anyNode.ts'
import type { LeaderAddress } from './replies.ts'
import type { RequestContext } from './requestContext.ts'
import { CALLER_ROLE, type OpenTunnel } from '../tunnel/tunnels.ts'

/** Milliseconds in which the other servers usually elect a new leader. */
const ELECTION_TIMEOUT = 1_000

/** Milliseconds to wait for the response of a server that no longer leads. */
const DEPOSED_TIMEOUT = 2_000

/**
 * Close idle connections before any version of the leader does. If the leader closed one while a
 * write was on its way, the outcome would be unknown.
 */
const POOL = { keepAlive: true, timeout: 2_000 } as const

/** Marks forwarded requests in the header `Via`. */
const VIA = 'rxraft'

/** Forwards requests to the leader, as an alternative to redirecting the client. */
export class Forwarder {
  readonly #leader$ = new BehaviorSubject<Leader | undefined>(undefined)
  readonly #agent = new Agent(POOL)
  #secure: { readonly ca?: string | undefined; readonly agent: SecureAgent } | undefined

  /**
   * `authority` returns the certificates that leaders at `https://` addresses must be signed by, as
   * PEM.
   */
  constructor(
    node: Pick<AnyNode, 'leader$'>,
    private readonly authority: () => string | undefined = () => undefined,
    private readonly tunnelTo?: OpenTunnel,
  ) {
    const next = (leader: Leader | undefined): void => this.#leader$.next(leader)
    node.leader$.subscribe({ next, error: () => undefined })
  }

  /**
   * Responds to the client with the leader's response. Resolves with `false` if the leader did not
   * carry out the request: it cannot be reached, or no longer leads. Throws `Unanswered` if the
   * outcome is unknown.
   */
  async forward(
    call: RequestContext,
    leader: LeaderAddress,
    abandon$ = this.#deposed(leader.id),
  ): Promise<boolean> {
    if (leader.http === undefined && this.tunnelTo === undefined) return false
    const response = await this.#send(call, leader, abandon$, await call.body.bytes)
    if (response === undefined) return false
    if (response.statusCode === 307) {
      response.resume()
      return false
    }
    call.response.writeHead(response.statusCode!, returnedHeaders(response.headers))
    pipeline(response, call.response, () => undefined)
    return true
  }

  /** Waits for a leader other than `last`, or until an election should be over. */
  async leader(last?: NodeId): Promise<void> {
    const isThere = (now: Leader | undefined): boolean => now !== undefined && now.id !== last
    if (isThere(this.#leader$.value)) return
    await firstValueFrom(merge(this.#leader$.pipe(filter(isThere)), timer(ELECTION_TIMEOUT)))
  }

  #send(
    call: RequestContext,
    leader: LeaderAddress,
    abandon$: Observable<unknown>,
    body: Uint8Array = NOTHING,
  ): Promise<IncomingMessage | undefined> {
    return new Promise((resolve, reject) => {
      const outgoing = this.#begin(leader, call, body.length)
      const ready = outgoing.protocol === 'https:' ? 'secureConnect' : 'connect'
      let isSent = false
      outgoing.on('socket', (socket) => {
        // Pooled connections are ready at once.
        if (socket.connecting) socket.once(ready, () => (isSent = true))
        else isSent = true
      })
      const deposed = abandon$.subscribe(() => outgoing.destroy())
      outgoing.on('close', () => deposed.unsubscribe())
      outgoing.on('error', () =>
        isSent && !isRead(call.request) ? reject(new Unanswered()) : resolve(undefined),
      )
      outgoing.on('response', resolve)
      outgoing.end(body)
    })
  }

  #begin(
    { id, http: server = '' }: LeaderAddress,
    { request: { method, headers, socket }, url: path, right }: RequestContext,
    length: number,
  ): ClientRequest {
    const { tunnelTo } = this
    const sent = {
      ...forwardedHeaders(headers, socket.remoteAddress),
      // Node.js sends no length with GET, HEAD and DELETE, so their body would be the next request.
      'content-length': length,
      ...(tunnelTo && { [CALLER_ROLE]: right?.role ?? 'read' }),
    }
    const options = { method, path, headers: sent }
    if (tunnelTo) return request({ ...options, createConnection: () => tunnelTo(id) })
    return server.startsWith('https:')
      ? requestSecurely(server, { ...options, agent: this.#secureAgent() })
      : request(server, { ...options, agent: this.#agent })
  }

  /** Creates new connections when the authority changes. */
  #secureAgent(): SecureAgent {
    const ca = this.authority()
    if (this.#secure === undefined || this.#secure.ca !== ca) {
      this.#secure = { ca, agent: new SecureAgent({ ...POOL, ...tlsOptionsFor({ ca }) }) }
    }
    return this.#secure.agent
  }

  /** Emits when a server has not led for so long that it will not respond any more. */
  #deposed(id: NodeId): Observable<unknown> {
    return this.#leader$.pipe(
      switchMap((now) => (now?.id === id ? NEVER : timer(DEPOSED_TIMEOUT))),
      take(1),
    )
  }
}

const NOTHING = new Uint8Array()

export const isRead = ({ method = '' }: IncomingMessage): boolean =>
  ['GET', 'HEAD'].includes(method)

/**
 * A request is forwarded once at most. A request with a client certificate is not forwarded,
 * because the leader would see the certificate of this server.
 */
export function mayForward({ headers, socket }: IncomingMessage): boolean {
  const isCertified = (socket as Partial<TLSSocket>).authorized === true
  return !headers.via?.includes(VIA) && (!isCertified || headers.authorization !== undefined)
}

/** Request headers that the leader needs. */
const FORWARDED = [
  'authorization',
  SECOND_PASS,
  'accept',
  'if-match',
  'if-none-match',
  'idempotency-key',
]

/** This server has already checked the origin and the content type. */
function forwardedHeaders(
  headers: IncomingMessage['headers'],
  client = 'unknown',
): OutgoingHttpHeaders {
  const passed = FORWARDED.filter((name) => headers[name] !== undefined)
  return {
    ...Object.fromEntries(passed.map((name) => [name, headers[name]])),
    'content-type': 'application/json',
    'x-forwarded-for': client,
    via: `1.1 ${VIA}`,
  }
}

/** Headers that concern only the connection to the leader. */
const HOP_BY_HOP = ['connection', 'keep-alive', 'transfer-encoding']

export const returnedHeaders = (headers: IncomingMessage['headers']): OutgoingHttpHeaders =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name)))
