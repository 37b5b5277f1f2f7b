import { setTimeout as sleep } from 'node:timers/promises'
import { from, Observable } from 'rxjs'
import type { CredentialSource } from '../access/credentials.ts'
import { ClientError, send, type HttpResponse, type HttpRequest } from './httpRequest.ts'

export interface RequestOptions {
  /** URLs of servers, such as `http://127.0.0.1:8001`. They are asked in this order. */
  readonly servers: readonly string[]
  /** Milliseconds to keep trying while servers respond but there is no leader. Default: 5,000. */
  readonly retryFor?: number
  /** Maximum time without data from a server, in ms. Default: 10,000. */
  readonly timeout?: number
  /** Default: none. */
  readonly credentials?: CredentialSource | undefined
}

/** Maximum number of redirects to follow for one server. */
const MAX_REDIRECTS = 5

/** Milliseconds between two rounds through the servers. */
const PAUSE = 200

/**
 * Asks one server after the other until one gives a final response. If there is no leader, tries
 * again for `retryFor` ms, then resolves with the last response.
 * A write that a server may have received is sent again only if it is repeatable. If its
 * outcome is still unknown in the end, the result says so, whatever other servers responded.
 */
export async function requestWithRetry(
  request: HttpRequest,
  options: RequestOptions,
): Promise<HttpResponse> {
  const { retryFor = 5_000, timeout = 10_000, credentials } = options
  const { isRepeatable = request.headers?.['idempotency-key'] !== undefined } = request
  const deadline = performance.now() + retryFor
  let unknown: HttpResponse | ClientError | undefined
  for (;;) {
    const outcomes = []
    for (const server of options.servers) {
      const outcome = await sendFollowingRedirects(server, request, timeout, credentials).catch(
        toClientError,
      )
      if (isRepeatable && isUnknown(outcome)) unknown = outcome
      else if (!isRetryable(outcome))
        return unwrap(isResult(outcome) ? outcome : (unknown ?? outcome))
      outcomes.push(outcome)
    }
    const up = outcomes.filter((it) => !isUnreachable(it))
    const isOver = performance.now() > deadline || (up.length === 0 && unknown === undefined)
    if (isOver) return unwrap(unknown ?? up[0] ?? combineErrors(outcomes))
    await sleep(PAUSE, undefined, request.signal && { signal: request.signal })
  }
}

/** As `requestWithRetry`, as an Observable. Unsubscribing aborts the request. */
export const requestOnSubscribe = (
  request: HttpRequest,
  options: RequestOptions,
): Observable<HttpResponse> =>
  new Observable((subscriber) => {
    const abort = new AbortController()
    from(requestWithRetry({ ...request, signal: abort.signal }, options)).subscribe(subscriber)
    return () => abort.abort()
  })

/** Sends the request, and follows redirects to the leader. */
async function sendFollowingRedirects(
  server: string,
  request: HttpRequest,
  timeout: number,
  credentials?: CredentialSource,
): Promise<HttpResponse> {
  let at = server
  let { path } = request
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await send(at, { ...request, path }, timeout, credentials).catch(
      (error: unknown) => {
        if (redirects === 0 || !isUnreachable(error)) throw error
        throw new ClientError(
          'leader-unreachable',
          `${server} says that ${at} leads: ${error.message}`,
        )
      },
    )
    if (response.status !== 307) return response
    ;[at, path] = redirectTarget(response)
  }
  const message = `${server} redirects more than ${MAX_REDIRECTS} times, at last to ${at}`
  throw new ClientError('too-many-redirects', message)
}

/** Splits the location by hand: a URL parser would resolve the dots in a key. */
function redirectTarget({ server, headers }: HttpResponse): [server: string, path: string] {
  const [, origin, path] = /^(https?:\/\/[^/?#]+)(\/.*)$/.exec(headers.location ?? '') ?? []
  // Never follow a redirect from `https:` to `http:`. It would expose the token.
  const isExposed = server.startsWith('https:') && origin?.startsWith('http:')
  if (origin !== undefined && path !== undefined && !isExposed) return [origin, path]
  throw new ClientError('bad-redirect', `${server} redirects to "${headers.location}"`)
}

const isUnreachable = (error: unknown): error is ClientError =>
  error instanceof ClientError && error.code === 'unreachable'

/** Whether the write may have taken effect, or still may. */
const isUnknown = (outcome: HttpResponse | ClientError): boolean =>
  outcome instanceof ClientError ? outcome.code === 'unknown-outcome' : outcome.status === 504

/** Any other response, such as a 401 or a proxy's 502, tells nothing about earlier attempts. */
const isResult = (outcome: HttpResponse | ClientError): boolean =>
  !(outcome instanceof ClientError) && (outcome.status < 400 || RESULTS.includes(outcome.status))

/** Statuses with which the cluster's state answers a write that changes nothing. */
const RESULTS = [404, 409, 412, 422]

/**
 * Errors after which another server, or the same one a moment later, may respond. During an
 * election two servers can redirect to each other.
 */
const RETRYABLE_CODES = ['unreachable', 'leader-unreachable', 'too-many-redirects']

const isRetryable = (outcome: HttpResponse | ClientError): boolean =>
  outcome instanceof ClientError
    ? RETRYABLE_CODES.includes(outcome.code)
    : SAFE_TO_RETRY_WRITE.includes(outcome.status)

/** Statuses that mean that nothing was written: there is no leader, or its disk is full. */
const SAFE_TO_RETRY_WRITE = [503, 507]

function toClientError(error: unknown): ClientError {
  if (error instanceof ClientError) return error
  throw error
}

/** One error with the reasons of all servers. */
function combineErrors(outcomes: readonly (HttpResponse | ClientError)[]): ClientError | undefined {
  const causes = outcomes.flatMap((it) => (it instanceof ClientError ? [it.message] : []))
  return causes.length === 0 ? undefined : new ClientError('unreachable', causes.join('; '))
}

function unwrap(outcome: HttpResponse | ClientError | undefined): HttpResponse {
  if (outcome === undefined) throw new ClientError('unreachable', 'there is no server to ask')
  if (outcome instanceof ClientError) throw outcome
  return outcome
}
