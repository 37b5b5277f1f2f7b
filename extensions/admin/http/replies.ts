import type { OutgoingHttpHeaders, ServerResponse } from 'node:http'
import {
  ChangeRefused,
  CommandTooLarge,
  messageOf,
  NoSpace,
  NoState,
  NotLeader,
  RaftError,
  TransferFailed,
  type NodeId,
  type Status,
} from 'rxraft'
import { memberAddressesOf } from '../addresses.ts'

/** An HTTP response that is complete before it is sent. */
export interface HttpReply {
  readonly status: number
  readonly headers: OutgoingHttpHeaders
  readonly body: string | Uint8Array
  /** The leader, if the response redirects to it. */
  readonly leader?: LeaderAddress
}

/** Id and URL of the leader. */
export interface LeaderAddress {
  readonly id: NodeId
  /** Missing in an application. */
  readonly http?: string
}

/** Clients may retry after one second, when there may be a leader and a quorum again. */
const RETRY_AFTER = { 'retry-after': '1' }

export function json(status: number, value: unknown, headers: OutgoingHttpHeaders = {}): HttpReply {
  return {
    status,
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(value),
  }
}

/** Creates an error response. `error` is a stable code in kebab case, `message` is for people. */
export function problem(
  status: number,
  error: string,
  message: string,
  more: { headers?: OutgoingHttpHeaders; fields?: object } = {},
): HttpReply {
  return json(status, { error, message, ...more.fields }, more.headers)
}

/** Throw it to respond with `reply`. */
export class Refusal extends Error {
  constructor(readonly reply: HttpReply) {
    super(`refused with status ${reply.status}`)
  }
}

export const refuse = (...reason: Parameters<typeof problem>): Refusal =>
  new Refusal(problem(...reason))

/** Converts an error to a response. `hasIdempotencyKey`: whether the request had an idempotency key. */
export function replyTo(error: unknown, hasIdempotencyKey = false): HttpReply {
  if (error instanceof Refusal) return error.reply
  if (!(error instanceof RaftError)) {
    return problem(500, 'internal', messageOf(error))
  }
  const { code, message, outcome, retryable } = error
  const reason = reasonOf(error)
  const fields = { outcome, ...(reason !== undefined && { reason }) }
  if (outcome === 'unknown') return unknownOutcome(code, message, fields, hasIdempotencyKey)
  if (error instanceof CommandTooLarge) return problem(413, code, message, { fields })
  if (CONFLICTS.includes(reason)) return problem(409, code, message, { fields })
  if (error instanceof NoSpace || code === 'over-limit') {
    return problem(507, code, message, { fields, headers: RETRY_AFTER })
  }
  if (retryable || code === 'stopped' || code === 'diverged' || error instanceof NoState) {
    return problem(503, code, message, { fields, headers: RETRY_AFTER })
  }
  return problem(500, code, message, { fields })
}

/** Clients with an idempotency key can find out the outcome by sending the request again. */
const unknownOutcome = (
  code: string,
  message: string,
  fields: object,
  hasIdempotencyKey: boolean,
): HttpReply =>
  hasIdempotencyKey
    ? problem(504, code, `${message}. Send the request again with the same Idempotency-Key`, {
        fields: { ...fields, repeatable: true },
        headers: RETRY_AFTER,
      })
    : problem(504, code, message, { fields })

/** Reasons that do not go away by waiting: a client must do something. */
const CONFLICTS: readonly (string | undefined)[] = [
  'busy',
  'conflict',
  'empty',
  'nobody',
  'witness',
  'full',
]

const reasonOf = (error: RaftError): string | undefined =>
  error instanceof ChangeRefused || error instanceof TransferFailed ? error.reason : undefined

/** As `replyTo`, but redirects to the leader if another server leads. */
export function replyToWrite(
  error: unknown,
  url: string,
  { id, members }: Pick<Status, 'id' | 'members'>,
  hasIdempotencyKey = false,
): HttpReply {
  const leader = leaderIn(error)
  // While a leader transfers leadership, it refuses writes with its own id. Do not redirect to
  // itself.
  const isElsewhere = leader !== undefined && leader !== id
  return isElsewhere ? redirect(leader, url, members) : replyTo(error, hasIdempotencyKey)
}

function leaderIn(error: unknown): NodeId | undefined {
  if (error instanceof NotLeader || error instanceof NoState) return error.leader
  const isMisplaced = error instanceof RaftError && reasonOf(error) === 'notLeader'
  return isMisplaced ? (error as ChangeRefused | TransferFailed).leader : undefined
}

/** Redirects to the leader. Without its address, only a tunnel can take the request there. */
export function redirect(leader: NodeId, url: string, members: Status['members']): HttpReply {
  const addresses = memberAddressesOf(members, leader)
  if (addresses === undefined) return { ...replyTo(new NotLeader(leader)), leader: { id: leader } }
  const reply = problem(307, 'not-leader', `${leader} leads: ask ${addresses.http}`, {
    headers: { location: addresses.http + url },
    fields: { leader },
  })
  return { ...reply, leader: { id: leader, http: addresses.http } }
}

export const unavailable = (error: string, message: string): HttpReply =>
  problem(503, error, message, { headers: RETRY_AFTER })

/** Headers of server-sent events. `x-accel-buffering` keeps nginx from buffering them. */
export const EVENT_STREAM = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store',
  'x-accel-buffering': 'no',
}

/** The same inside an application, whose compression would hold events back. */
export const LIVE_EVENTS = { ...EVENT_STREAM, 'cache-control': 'no-store, no-transform' }

/** Sends the response. If the client has disconnected, it is dropped. */
export function send(response: ServerResponse, { status, headers, body }: HttpReply): void {
  const length = status === 304 ? {} : { 'content-length': Buffer.byteLength(body) }
  // Caches must ask again for each read, or reads would be stale.
  response.writeHead(status, { 'cache-control': 'no-cache', ...headers, ...length })
  response.end(body)
}
