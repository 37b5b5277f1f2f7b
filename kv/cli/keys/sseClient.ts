import type { IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CredentialSource } from '../../../extensions/admin/access/credentials.ts'
import type { RequestOptions } from '../../../extensions/admin/httpClient/requestWithRetry.ts'
import {
  KEEP_ALIVE_HEADER,
  parseEvents,
  type ServerSentEvent,
} from '../../../extensions/admin/httpClient/sse.ts'
import { open, HttpError } from '../../../extensions/admin/httpClient/httpRequest.ts'

/** Milliseconds that a server has to begin its response. */
const RESPONSE_TIMEOUT = 5_000

/** Number of missing keep-alives after which the connection counts as lost. */
const MAX_MISSED_KEEP_ALIVES = 3

/**
 * Milliseconds without data after which the connection counts as lost, if the server does not
 * announce its keep-alive interval.
 */
const DEFAULT_TIMEOUT = 40_000

/** Milliseconds between two rounds through the servers. */
const PAUSE = 200

/**
 * Statuses after which another server may be able to continue: this one knows no leader (503), or
 * no longer keeps the changes (410).
 */
const RETRY_OTHER_SERVER_CODES = [503, 410]

/**
 * Yields the data of server-sent events without a gap. If a server fails, goes silent or loses its
 * leader, continues at the next server after the last event.
 * Throws if no server can continue for `retryFor` ms, or at once if none could be reached at the
 * start.
 */
export async function* followEvents(
  path: string,
  { servers, retryFor = 5_000, credentials }: RequestOptions,
): AsyncGenerator<string, void> {
  const start = performance.now()
  let seen: string | undefined
  let deadline = -Infinity
  /** Error response of this round. It says more than a failed connection. */
  let lastRefusal: HttpError | undefined
  for (let attempt = 0; ; attempt++) {
    let isServed = false
    let failure: unknown
    try {
      const server = servers[attempt % servers.length]!
      for await (const { id, data } of eventsFrom(server, path, seen, credentials)) {
        isServed = true
        seen = id
        if (data !== '') yield data
      }
    } catch (error) {
      failure = error
    }
    const refusal = failure instanceof HttpError ? failure : undefined
    lastRefusal = refusal ?? lastRefusal
    if (refusal !== undefined && !RETRY_OTHER_SERVER_CODES.includes(refusal.status)) throw refusal
    // Start the time limit anew after a server that delivered events. A server that responds with
    // 503 may soon be ready.
    if (isServed && refusal === undefined) deadline = performance.now() + retryFor
    else if (refusal?.status === 503) deadline = Math.max(deadline, start + retryFor)
    if ((attempt + 1) % servers.length !== 0) continue
    if (performance.now() > deadline) throw lastRefusal ?? failure
    lastRefusal = undefined
    await sleep(PAUSE)
  }
}

/**
 * Yields the events of one server after the one with the id `seen`. Throws `HttpError` if the
 * server cannot continue.
 */
async function* eventsFrom(
  server: string,
  path: string,
  seen: string | undefined,
  credentials: CredentialSource | undefined,
): AsyncGenerator<ServerSentEvent, void> {
  const headers: Record<string, string> = seen === undefined ? {} : { 'last-event-id': seen }
  const response = await open(
    server,
    { method: 'GET', path, headers },
    RESPONSE_TIMEOUT,
    credentials,
  )
  if (response.statusCode !== 200) throw toHttpError(server, response, await buffer(response))
  const keepAlive = Number(response.headers[KEEP_ALIVE_HEADER])
  response.socket.setTimeout(keepAlive > 0 ? MAX_MISSED_KEEP_ALIVES * keepAlive : DEFAULT_TIMEOUT)
  for await (const event of parseEvents(response)) {
    if (event.event === 'error') throw toHttpError(server, response, Buffer.from(event.data), 503)
    yield event
  }
}

const toHttpError = (
  server: string,
  { statusCode = 0, headers }: IncomingMessage,
  body: Buffer,
  status = statusCode,
): HttpError => new HttpError({ server, status, headers, body })
