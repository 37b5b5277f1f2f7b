import { NotLeader } from 'rxraft'
import { heapBytes } from 'rxraft/internal'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { conditionFailed, conditionOf, conditionalReply } from './conditions.ts'
import { digestOf, idempotencyKeyOf, idempotentCommand } from './idempotency.ts'
import { expectedHashOf, replayed, writeIfValue } from './valueCondition.ts'
import { holds } from '../store/machine.ts'
import type { Command, Condition, Item, Outcome, Result, StoreNode, Write } from '../store/types.ts'
import { sendLarge } from '../../extensions/admin/http/outflow.ts'
import { integerParam } from '../../extensions/admin/http/parameters.ts'
import {
  json,
  problem,
  refuse,
  replyTo,
  replyToWrite,
  type HttpReply,
} from '../../extensions/admin/http/replies.ts'
import { keyOf } from '../../extensions/admin/http/requests.ts'
import { endOfTurn } from './turnBatch.ts'
import { query, type KeyServices } from './service.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import type { RequestContext } from '../../extensions/admin/http/requestContext.ts'
import { encodeValue } from '../../extensions/admin/http/values.ts'

/** Maximum bytes of values in one list. Its JSON takes several times as much of the heap, also on a full server. */
const LIST_BYTES = Math.min(4 * 1024 * 1024, heapBytes() / 256)

/** Bytes of a value that takes no more memory than its connection, and so never waits for any. */
const SMALL_BYTES = 16 * 1024

/** Maximum time to live, in seconds: ten years. */
export const MAX_TTL = 315_360_000

export async function put(service: KeyServices, call: RequestContext): Promise<HttpReply> {
  const key = keyOf(call.rest)
  if (call.request.headers['content-range'] !== undefined) {
    throw refuse(400, 'partial-value', 'Content-Range is not supported: send the whole value')
  }
  const condition = writeConditionOf(call)
  const seconds = integerParam(call.params.get('ttl'), 'ttl', 1, MAX_TTL)
  const value = await call.body.read(service.maxValueBytes)
  const refusal = service.limits?.refusal()
  if (refusal !== undefined) throw refusal
  if (seconds === undefined) return write(service, call, ['put', key, value, condition])
  const now = currentStatus(service.node)
  // Let the leader set the time. The clock of a follower may be behind, and the key would expire
  // too early.
  if (now.role !== 'leader') return replyToWrite(new NotLeader(now.leader), call.url, now)
  const timeToLive = { ttl: 1000 * seconds, at: service.clock.now() }
  const command = ['put', key, value, condition, timeToLive] as const
  return write(service, call, command, (result, term) => {
    const reply = replyToResult(result, term)
    return reply.status === 200 ? withRemainingTtl(service, reply, command, result.version) : reply
  })
}

/**
 * Adds the remaining time to live, since the request may be a repeated one or have waited. Fails if
 * the client used a condition, as for a lock, and no longer has the key.
 */
async function withRemainingTtl(
  { node, clock }: KeyServices,
  reply: HttpReply,
  [, key, , condition]: Extract<Write, readonly ['put', ...unknown[]]>,
  version: number,
): Promise<HttpReply> {
  const storeQuery = { type: 'get', key } as const
  const result = await firstValueFrom(node.query(storeQuery, { consistency: 'stale' }))
  const [item] = result.items
  if (item?.version === version) {
    return withTtl(reply, secondsTo(item.expires ?? 0, Math.max(result.now, clock.now())))
  }
  if (condition === null) return withTtl(reply, 0)
  const found =
    item === undefined ? 'does not exist any more' : `has version ${item.version} by now`
  return problem(412, 'life-over', `the key was written at index ${version}, but ${found}`, {
    fields: { index: version, version: item?.version ?? null },
  })
}

const withTtl = (reply: HttpReply, seconds: number): HttpReply => ({
  ...reply,
  headers: { ...reply.headers, ttl: String(seconds) },
})

export async function remove(service: KeyServices, call: RequestContext): Promise<HttpReply> {
  const command = ['delete', keyOf(call.rest), writeConditionOf(call)] as const
  if (service.limits?.isCritical() && (await onlyAddsRecord(service.node, call, command)))
    throw service.limits.refusal([service.node.id])!
  return write(service, call, command)
}

/** A delete that finds nothing still stores its idempotency key, and many of them would end a full server. */
async function onlyAddsRecord(
  node: StoreNode,
  { request }: RequestContext,
  command: Extract<Write, readonly ['delete', ...unknown[]]>,
): Promise<boolean> {
  const text = idempotencyKeyOf(request)
  if (text === undefined) return false
  const [item] = (await firstValueFrom(node.query({ type: 'get', key: command[1] }))).items
  if (item !== undefined && holds(command[2], item)) return false
  const digest = digestOf(command, expectedHashOf(request))
  return (await firstValueFrom(node.query({ type: 'record', text, digest }))).name === undefined
}

/** Waits for the result even if the client disconnects. */
async function write(
  { node }: KeyServices,
  call: RequestContext,
  command: Write,
  toReply: (result: Result, term: number) => HttpReply | Promise<HttpReply> = replyToResult,
): Promise<HttpReply> {
  const idempotencyKey = idempotencyKeyOf(call.request)
  const isIdempotent = idempotencyKey !== undefined
  const hash = expectedHashOf(call.request)
  const propose = async (write: Write, round = 0) => {
    if (!isIdempotent) return outcomeOf(node, write)
    // No idempotency key contains a line break.
    const text = round === 0 ? idempotencyKey : `${idempotencyKey}\n${round}`
    const [prefix, digest] = [call.right?.prefix, digestOf(command, hash)]
    return outcomeOf(node, await idempotentCommand(node, write, text, prefix, digest))
  }
  await endOfTurn()
  try {
    const end = await (hash === undefined
      ? propose(command)
      : writeIfValue(node, { write: command, hash, isIdempotent, propose }))
    return 'status' in end ? end : await toReply(end.result, end.term)
  } catch (error) {
    if (error instanceof Abandoned) return replyTo(error.cause)
    return replyToWrite(error, call.url, currentStatus(node), isIdempotent)
  }
}

/** The proposal has had no effect, and never will. */
class Abandoned extends Error {}

async function outcomeOf(node: StoreNode, command: Command) {
  const end = await lastValueFrom(node.propose(command))
  if (end.type === 'abandoned') throw new Abandoned(end.reason.message, { cause: end.reason })
  if (end.type === 'applied') return end
  throw new Error(`a proposal ended ${end.type}`)
}

/** A key with a certain value is present. `write` compares the value. */
const writeConditionOf = ({ request }: RequestContext): Condition =>
  expectedHashOf(request) === undefined ? conditionOf(request) : 'present'

function replyToResult(result: Result, term: number): HttpReply {
  if (!result.ok && result.reason === 'reused') {
    return problem(422, 'idempotency-key-reused', 'this Idempotency-Key belongs to another request')
  }
  const reply = replyToOutcome(result, result.first?.term ?? term)
  return result.first === undefined ? reply : replayed(reply)
}

function replyToOutcome(result: Outcome, term: number): HttpReply {
  const { version } = result
  if (result.ok) return json(200, { index: version, term })
  return result.reason === 'not-found' ? notFound() : conditionFailed(version)
}

const notFound = (): HttpReply => problem(404, 'not-found', 'the key does not exist')

export async function read(
  service: KeyServices,
  { request, response, rest, params }: RequestContext,
): Promise<HttpReply | undefined> {
  const { items, now } = await query(service, params, { type: 'get', key: keyOf(rest) })
  const item = items[0]
  if (item === undefined) return notFound()
  const headers = { 'content-type': 'application/octet-stream', etag: `"${item.version}"` }
  const reply = conditionalReply(request, item.version) ?? {
    status: 200,
    headers,
    body: item.value,
  }
  const whole = item.expires === undefined ? reply : withTtl(reply, secondsTo(item.expires, now))
  return whole.body.length <= SMALL_BYTES ? whole : sendLarge(response, () => whole)
}

/**
 * Seconds until a key expires, by the log's time. Equal on all servers that have applied the same
 * entries.
 */
const secondsTo = (expires: number, now: number): number =>
  Math.max(0, Math.ceil((expires - now) / 1000))

export async function listKeys(
  service: KeyServices,
  { response, params }: RequestContext,
): Promise<undefined> {
  const { items, more, index, now } = await query(service, params, {
    type: 'list',
    prefix: params.get('prefix') ?? '',
    after: params.get('after') ?? '',
    limit: integerParam(params.get('limit'), 'limit', 1, 1000) ?? 100,
    bytes: LIST_BYTES,
  })
  return sendLarge(response, () =>
    json(200, { items: items.map((item) => formatItem(item, now)), more, index }),
  )
}

const formatItem = ({ key, version, value, expires }: Item, now: number) => ({
  key,
  version,
  ...encodeValue(value),
  ...(expires !== undefined && { ttl: secondsTo(expires, now) }),
})
