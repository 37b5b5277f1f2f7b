import { setTimeout as sleep } from 'node:timers/promises'
import {
  ClientError,
  send,
  type HttpResponse,
  type HttpRequest,
} from '../../extensions/admin/httpClient/httpRequest.ts'
import type { Bound } from './operations.ts'
import type { Outcome } from './history.ts'

const TIMEOUT_MS = 1_000

const MAX_REDIRECTS = 3

/** A value and its version. */
export interface Read extends Outcome {
  readonly version?: string
}

/** Requires this version, or no value at all. */
export type Condition = { readonly version: string | undefined }

export async function get(server: string, key: string, bound?: Bound): Promise<Read> {
  const answer = await sendRequest(server, { method: 'GET', path: `/kv/${key}${queryOf(bound)}` })
  if (typeof answer === 'string') return { response: { type: 'unknown' } }
  const { status, body, headers } = answer
  if (status === 404) return { response: { type: 'ok', value: undefined } }
  if (status !== 200) return { response: { type: 'unknown' } }
  return { response: { type: 'ok', value: body.toString() }, version: headers.etag! }
}

function queryOf(bound: Bound | undefined): string {
  if (bound === undefined) return ''
  return 'within' in bound ? `?within=${bound.within}` : `?at-least=${bound.atLeast}`
}

export async function put(
  server: string,
  key: string,
  value: string | Uint8Array,
  condition?: Condition,
  name?: string,
): Promise<Outcome> {
  const headers = {
    ...(condition !== undefined && headersOf(condition)),
    ...(name !== undefined && { 'idempotency-key': name }),
  }
  const request: HttpRequest = {
    method: 'PUT',
    path: `/kv/${key}`,
    headers,
    body: Buffer.from(value),
  }
  const answer = await sendRequest(server, request)
  if (answer === 'none') return { response: { type: 'failed' } }
  if (answer === 'unknown') return { response: { type: 'unknown' } }
  return outcomeOf(answer, condition !== undefined)
}

const headersOf = ({ version }: Condition): Record<string, string> =>
  version === undefined ? { 'if-none-match': '*' } : { 'if-match': version }

/** Attempts to send a write with an idempotency key. */
const MAX_ATTEMPTS = 8

const RETRY_DELAY_MS = 150

/**
 * Retries a write with an idempotency key. After an attempt that may have taken effect, a later refusal
 * proves nothing: the outcome stays unknown.
 */
export async function withRetries(attempt: () => Promise<Outcome>): Promise<Outcome> {
  let mayHaveTakenEffect = false
  for (let i = 0; i < MAX_ATTEMPTS; i++) {
    const outcome = await attempt()
    const { type } = outcome.response
    if (type === 'ok' || (type === 'failed' && !mayHaveTakenEffect)) return outcome
    mayHaveTakenEffect = true
    await sleep(RETRY_DELAY_MS)
  }
  return { response: { type: 'unknown' } }
}

function outcomeOf({ status, body, headers }: HttpResponse, isConditional: boolean): Outcome {
  const content = jsonOf(body)
  const isReplay = headers['idempotent-replayed'] === 'true'
  if (status === 200) {
    const response = isConditional ? { type: 'ok', swapped: true } : { type: 'ok' }
    return { response: response as Outcome['response'], index: content.index!, isReplay }
  }
  if (status === 412) return { response: { type: 'ok', swapped: false }, isReplay }
  return { response: { type: content.outcome === 'none' ? 'failed' : 'unknown' } }
}

function jsonOf(body: Buffer): { readonly index?: number; readonly outcome?: string } {
  try {
    return JSON.parse(body.toString()) as { index?: number; outcome?: string }
  } catch {
    return {}
  }
}

/** Sends a request and follows redirects. Without a response, returns what is known of the outcome. */
async function sendRequest(
  server: string,
  request: HttpRequest,
): Promise<HttpResponse | 'none' | 'unknown'> {
  try {
    let answer = await send(server, request, TIMEOUT_MS)
    for (let i = 0; answer.status === 307 && i < MAX_REDIRECTS; i++) {
      answer = await send(new URL(answer.headers.location!).origin, request, TIMEOUT_MS)
    }
    return answer.status === 307 ? 'none' : answer
  } catch (error) {
    return error instanceof ClientError && error.code === 'unreachable' ? 'none' : 'unknown'
  }
}
