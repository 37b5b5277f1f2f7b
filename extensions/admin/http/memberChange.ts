import type { NodeId, MembershipChange } from 'rxraft'
import { formatMemberAddresses, parseMemberAddresses } from '../addresses.ts'
import { shallow } from './body.ts'
import { refuse } from './replies.ts'

/** Maximum length of a server id, in bytes of UTF-8. */
const ID_BYTES = 255

const LISTS = ['voters', 'learners', 'witnesses', 'remove'] as const

type Body = Readonly<Record<string, unknown>>

/** Parses a JSON object. An empty body counts as `{}`. */
export function parseBody(bytes: Uint8Array): Body {
  if (bytes.length === 0) return {}
  let body: unknown
  try {
    body = JSON.parse(Buffer.from(bytes).toString())
  } catch {
    throw bad('the body is not JSON')
  }
  if (typeof body === 'object' && body !== null && !Array.isArray(body))
    return shallow(body) as Body
  throw bad('the body is not an object')
}

const withHttp = (text: unknown): string =>
  formatMemberAddresses(parseMemberAddresses(String(text)))

/** In an application, only the transport knows what an address looks like. */
export function transportAddress(text: unknown): string {
  if (typeof text === 'string' && /^[^\s,]+$/.test(text)) return text
  throw new Error(
    `${JSON.stringify(text)} should be the address for peers alone, such as HOST:PORT`,
  )
}

/** Parses `{ voters?, learners?, witnesses?, remove?, addresses?, priorities?, expected? }`. */
export function parseChange(body: Body, parseAddress = withHttp): MembershipChange {
  rejectUnknownFields(body, [...LISTS, 'addresses', 'priorities', 'expected'])
  const { expected } = body
  if (expected !== undefined && !(Number.isSafeInteger(expected) && Number(expected) >= 0)) {
    throw bad('expected is not the index of a configuration')
  }
  const lists = LISTS.filter((name) => body[name] !== undefined)
  const change = Object.fromEntries(lists.map((name) => [name, idsIn(name, body[name])]))
  const all = Object.values(change).flat()
  const twice = all.find((id, i) => all.indexOf(id) !== i)
  if (twice !== undefined) throw bad(`${twice} is named twice`)
  return {
    ...change,
    ...(body['addresses'] !== undefined && {
      addresses: addressesIn(body['addresses'], parseAddress),
    }),
    ...(body['priorities'] !== undefined && { priorities: prioritiesIn(body['priorities']) }),
    ...(expected !== undefined && { expected: Number(expected) }),
  }
}

/** Parses `{ to? }`. */
export const parseTransferTarget = (body: Body): NodeId | undefined => serverIn(body, 'to')

/** Parses an object with one optional field, the id of a server. */
export function serverIn(body: Body, field: string): NodeId | undefined {
  rejectUnknownFields(body, [field])
  const id = body[field]
  if (id === undefined || isId(id)) return id
  throw bad(`${field} is not the id of a server`)
}

/** With a misspelt field ignored, the change would do less than the client wants. */
export function rejectUnknownFields(body: Body, fields: readonly string[]): void {
  const unknown = Object.keys(body).find((name) => !fields.includes(name))
  if (unknown !== undefined) throw bad(`unknown field "${unknown}": expected ${fields.join(', ')}`)
}

function idsIn(name: string, value: unknown): NodeId[] {
  if (Array.isArray(value) && value.every(isId)) return value
  throw bad(`${name} is not an array of ids of 1 to ${ID_BYTES} bytes`)
}

const isId = (value: unknown): value is NodeId =>
  typeof value === 'string' && value !== '' && Buffer.byteLength(value) <= ID_BYTES

function addressesIn(
  value: unknown,
  parse: typeof withHttp,
): NonNullable<MembershipChange['addresses']> {
  if (typeof value !== 'object' || value === null) throw bad('addresses is not an object')
  return Object.fromEntries(
    Object.entries(value).map(([id, text]) => [id, addressIn(id, text, parse)]),
  )
}

function prioritiesIn(value: unknown): NonNullable<MembershipChange['priorities']> {
  if (typeof value !== 'object' || value === null) throw bad('priorities is not an object')
  return Object.fromEntries(
    Object.entries(value).map(([id, it]) => {
      if (isPriority(it)) return [id, it]
      throw bad(`priorities: ${id}: it should be a whole number from 0 to ${HIGHEST_PRIORITY}`)
    }),
  )
}

/** Maximum priority of a server. */
export const HIGHEST_PRIORITY = 100

const isPriority = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= HIGHEST_PRIORITY

function addressIn(id: string, text: unknown, parse: typeof withHttp): string {
  try {
    return parse(text)
  } catch (error) {
    throw bad(`addresses: ${id}: ${(error as Error).message}`)
  }
}

const bad = (message: string) => refuse(400, 'bad-body', message)
