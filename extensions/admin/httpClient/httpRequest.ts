import { request, type Agent, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { request as requestSecurely } from 'node:https'
import { buffer } from 'node:stream/consumers'
import { messageOf } from 'rxraft'
import { authorization, tlsOptionsFor, type CredentialSource } from '../access/credentials.ts'
import { parseEvents, type ServerSentEvent } from './sse.ts'

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** Path and query, percent-encoded. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /**
   * Called with progress events before the final response, if the request accepts
   * `text/event-stream`.
   */
  readonly onEvent?: (event: ServerSentEvent) => void
  /** Reads the body of a response with status 200 as it arrives. Its errors end the request for good. */
  readonly readBody?: (body: IncomingMessage) => Promise<void>
  /** Whether it does no harm if the write takes effect twice. Default: only with an idempotency key. */
  readonly isRepeatable?: boolean
  /** Connections to use again, for repeatable requests. Default: a new connection. */
  readonly agents?: Readonly<Record<'http' | 'https', Agent>>
  /** Aborts the request. */
  readonly signal?: AbortSignal
}

export interface HttpResponse {
  /** URL of the server that responded. */
  readonly server: string
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/**
 * A request that got no response. `unreachable`: it was not sent, or it only reads.
 * `leader-unreachable`: a server redirected it to a leader that cannot be reached.
 * `unknown-outcome`: it was sent, and may have taken effect.
 */
export class ClientError extends Error {
  constructor(
    readonly code:
      | 'unreachable'
      | 'leader-unreachable'
      | 'unknown-outcome'
      | 'too-many-redirects'
      | 'bad-redirect',
    message: string,
  ) {
    super(message)
    this.name = 'ClientError'
  }
}

/** Sends one request to one server, and resolves with the whole response. */
export async function send(
  server: string,
  httpRequest: HttpRequest,
  timeout: number,
  credentials?: CredentialSource,
): Promise<HttpResponse> {
  const response = await open(server, httpRequest, timeout, credentials)
  const { statusCode = 0, headers } = response
  if (statusCode === 200 && httpRequest.readBody !== undefined) {
    await httpRequest.readBody(response).finally(() => response.destroy())
    return { server, status: statusCode, headers, body: Buffer.alloc(0) }
  }
  try {
    const isEventStream = headers['content-type'] === 'text/event-stream'
    if (isEventStream) return { server, headers, ...(await finalEvent(response, httpRequest)) }
    return { server, status: statusCode, headers, body: await buffer(response) }
  } catch (error) {
    throw connectionError(server, httpRequest, error, true)
  }
}

/**
 * The response in an event stream is its last event: `done`, or `error` with the HTTP status in its
 * data.
 */
async function finalEvent(
  response: IncomingMessage,
  { onEvent }: HttpRequest,
): Promise<Pick<HttpResponse, 'status' | 'body'>> {
  for await (const it of parseEvents(response)) {
    const body = Buffer.from(it.data)
    if (it.event === 'done') return { status: 200, body }
    if (it.event === 'error') return { status: statusIn(body), body }
    onEvent?.(it)
  }
  throw new Error('the response ended too early')
}

/**
 * Sends one request to one server, and resolves when the response begins. `timeout` is the maximum
 * time without data, in ms.
 */
export function open(
  server: string,
  httpRequest: HttpRequest,
  timeout: number,
  credentials: CredentialSource = {},
): Promise<IncomingMessage> {
  const { method, path, body, signal } = httpRequest
  const shown = typeof credentials === 'function' ? credentials() : credentials
  const type = method === 'POST' ? { 'content-type': 'application/json' } : {}
  const headers = { ...type, ...authorization(shown), ...httpRequest.headers }
  const isSecure = server.startsWith('https:')
  const [begin, ready] = isSecure ? [requestSecurely, 'secureConnect'] : [request, 'connect']
  return new Promise((resolve, reject) => {
    let isSent = false
    // Use a new connection. If the server closed an idle one at this moment, the outcome of a write
    // would be unknown.
    const options = {
      method,
      path: prefixOf(server) + path,
      headers,
      ...(shown.tunnel
        ? { createConnection: shown.tunnel }
        : { agent: httpRequest.agents?.[isSecure ? 'https' : 'http'] ?? false }),
      timeout,
      ...tlsOptionsFor(shown),
      ...(signal !== undefined && { signal }),
    }
    const outgoing = begin(server, options)
    outgoing.on('socket', (socket) => {
      if (outgoing.reusedSocket) isSent = true
      else socket.once(ready, () => (isSent = true))
    })
    outgoing.on('timeout', () => outgoing.destroy(new Error(`no data for ${timeout} ms`)))
    outgoing.on('error', (error) => reject(connectionError(server, httpRequest, error, isSent)))
    outgoing.on('response', resolve)
    outgoing.end(body)
  })
}

/** The path under which an application serves `admin()`. */
const prefixOf = (server: string): string => server.replace(/^https?:\/\/[^/]*/, '')

export const NOT_RXRAFT =
  'is no HTTP port of rxraft: use the --http address of a server, or the URL of admin() with its path'

function connectionError(
  server: string,
  { method }: HttpRequest,
  error: unknown,
  isSent: boolean,
): ClientError {
  const reason = causeOf(error)
  if (!isSent || method === 'GET') {
    return new ClientError('unreachable', `${server} cannot be reached: ${reason}`)
  }
  return new ClientError(
    'unknown-outcome',
    `${server} did not answer: ${reason}. The write may have taken effect`,
  )
}

/** Describes the error, with the usual reason for it. */
function causeOf(error: unknown): string {
  const { code = '' } = error as NodeJS.ErrnoException
  if (code === 'EPROTO') return 'the port does not use TLS: use http://'
  const isStrange = code === 'ECONNRESET' || code.startsWith('HPE_')
  const doubt =
    ' (if this persists, check that it is an --http address, and whether it needs https://)'
  return `${messageOf(error)}${isStrange ? doubt : ''}`
}

/** Parses the body of a response as JSON. */
export function jsonIn<T>({ server, body }: Pick<HttpResponse, 'server' | 'body'>): T {
  try {
    return JSON.parse(body.toString()) as T
  } catch {
    throw new Error(`${server} ${NOT_RXRAFT}`)
  }
}

/** A response with an error status. `code` and `message` come from the server. */
export class HttpError extends Error {
  readonly status: number
  readonly code: string

  constructor({ server, status, body }: HttpResponse) {
    const { error, message } = problemIn(body)
    super(message ?? `${server} answered with status ${status}, and ${NOT_RXRAFT}`)
    this.name = 'Refused'
    this.status = status
    this.code = error ?? 'refused'
  }
}

interface Problem {
  readonly status?: number
  readonly error?: string
  readonly message?: string
}

function problemIn(body: Buffer): Problem {
  try {
    const problem = JSON.parse(body.toString()) as Problem
    // Web frameworks have errors with the same fields, such as `Not Found`.
    return /[A-Z ]/.test(problem.error ?? '') ? {} : problem
  } catch {
    return {}
  }
}

const statusIn = (body: Buffer): number => problemIn(body).status ?? 500
