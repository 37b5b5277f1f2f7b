import { isPacked, type Batch } from '../../lib/protocol/batch.ts'
import { decodeMembers, encodeMembers, membersIn } from '../../lib/protocol/members.ts'
import type { Message } from '../../lib/protocol/messages.ts'
import { CODE_OF_KIND, KIND_OF_CODE } from '../bytes/entryKinds.ts'
import { dataViewOf, setU64 } from '../bytes/views.ts'
import { MAX_INTEGER, readU32, readU53 } from '../../lib/protocol/support/integers.ts'
import { layoutOf, layoutOfCode, type MessageLayout } from '../../lib/contracts/messageLayout.ts'
import { validateMessage } from './validate.ts'
import { malformed, type Malformed } from '../net/frame.ts'

/**
 * Encodes a message in two parts: a head with its fields, and a body with the bytes of its batches, as they
 * are. docs/internals/peer-protocol.md is the specification.
 *
 * The format is written by hand and not in MessagePack: it is as fast with all checks, and each message has
 * exactly one encoding.
 */

const utf8 = new TextEncoder()
const latin1 = new TextDecoder('latin1')

const COUNT_BYTES = 4
/** Index, term, kind, number of entries, length. */
const ROW_BYTES = 8 + 8 + 1 + 4 + 4

/** Bytes of the head of `message`. */
export function headLength(message: Message): number {
  const { size } = layoutOf.get(message.type)!
  switch (message.type) {
    case 'append':
      return size + COUNT_BYTES + message.batches.length * ROW_BYTES
    case 'install':
      return size + COUNT_BYTES + encodeMembers(message.members).length
    case 'fingerprint':
      return size + 1 + message.value.length
    case 'forward':
      return size + COUNT_BYTES
    default:
      return size
  }
}

/** Bytes of the body of `message`. */
export function bodyLength(message: Message): number {
  if (message.type === 'install' || message.type === 'forward') return message.bytes.length
  if (message.type !== 'append') return 0
  let length = 0
  for (const batch of message.batches) length += batch.bytes.length
  return length
}

/** Why `message` cannot be sent, or `undefined` if it can. */
export function validateOutgoing(message: Message): string | undefined {
  const layout = layoutOf.get(message.type)
  if (layout === undefined) return `the type ${message.type} is unknown`
  const values = message as unknown as Readonly<Record<string, unknown>>
  for (const [name, kind] of layout.fields) {
    if (kind === 'integer' && !isInteger(values[name])) return `${name} is ${String(values[name])}`
  }
  if (message.type === 'append') {
    for (const { term, count } of message.batches) {
      if (!isInteger(term) || !isInteger(count)) return `a batch has term ${term}, count ${count}`
    }
  }
  return validateMessage(message)
}

const isInteger = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0

/**
 * Writes the head of a message that {@link validateOutgoing} accepts. Returns where it ends. Pass the `view` of
 * `into` to share it between messages.
 */
export function writeHead(
  message: Message,
  into: Uint8Array,
  start: number,
  view = dataViewOf(into),
): number {
  const layout = layoutOf.get(message.type)!
  const values = message as unknown as Readonly<Record<string, number | boolean>>
  let at = start
  into[at++] = layout.code
  for (const [name, kind] of layout.fields) {
    if (kind === 'integer') {
      setU64(view, at, values[name] as number)
      at += 8
    } else into[at++] = values[name] ? 1 : 0
  }
  switch (message.type) {
    case 'append':
      return writeRows(message.batches, view, at)
    case 'install': {
      const members = encodeMembers(message.members)
      view.setUint32(at, message.bytes.length, true)
      into.set(members, at + COUNT_BYTES)
      return at + COUNT_BYTES + members.length
    }
    case 'fingerprint':
      into[at] = message.value.length
      return at + 1 + utf8.encodeInto(message.value, into.subarray(at + 1)).written
    case 'forward':
      view.setUint32(at, message.bytes.length, true)
      return at + COUNT_BYTES
    default:
      return at
  }
}

function writeRows(batches: readonly Batch[], view: DataView, start: number): number {
  let at = start
  view.setUint32(at, batches.length, true)
  at += COUNT_BYTES
  for (const { index, term, kind, count, bytes } of batches) {
    setU64(view, at, index)
    setU64(view, at + 8, term)
    view.setUint8(at + 16, CODE_OF_KIND[kind])
    view.setUint32(at + 17, count, true)
    view.setUint32(at + 21, bytes.length, true)
    at += ROW_BYTES
  }
  return at
}

/**
 * Decodes a message, whose batches are views on `body`. Never throws: returns `Malformed` for wrong bytes.
 */
export function decode(head: Uint8Array, body: Uint8Array): Message | Malformed {
  const layout = layoutOfCode.get(head[0] ?? 0)
  if (layout === undefined) {
    return malformed(head.length === 0 ? 'the message is empty' : `unknown message code ${head[0]}`)
  }
  const fields: Record<string, unknown> = { type: layout.type }
  const reason = readFields(layout, head, fields) ?? readRest(layout, head, body, fields)
  if (reason !== undefined) return malformed(`${layout.type}: ${reason}`)
  const message = fields as unknown as Message
  const fault = validateMessage(message)
  return fault === undefined ? message : malformed(`${layout.type}: ${fault}`)
}

function readFields(
  layout: MessageLayout,
  head: Uint8Array,
  fields: Record<string, unknown>,
): string | undefined {
  if (head.length < layout.size) return `${head.length} bytes, at least ${layout.size} expected`
  let at = 1
  for (const [name, kind] of layout.fields) {
    if (kind === 'integer') {
      const value = readU53(head, at)
      if (value < 0) return `${name} is above ${MAX_INTEGER}`
      fields[name] = value
      at += 8
    } else {
      const value = head[at++]!
      if (value > 1) return `${name} is ${value}, neither 0 nor 1`
      fields[name] = value === 1
    }
  }
  return undefined
}

function readRest(
  layout: MessageLayout,
  head: Uint8Array,
  body: Uint8Array,
  fields: Record<string, unknown>,
): string | undefined {
  switch (layout.type) {
    case 'append':
      return readRows(layout, head, body, fields)
    case 'install':
      return readChunk(layout, head, body, fields)
    case 'fingerprint':
      return readValue(layout, head, body, fields)
    case 'forward':
      return readCommands(layout, head, body, fields)
    default:
      return readEnd(layout, head, body)
  }
}

function readChunk(
  { size }: MessageLayout,
  head: Uint8Array,
  body: Uint8Array,
  fields: Record<string, unknown>,
): string | undefined {
  const members = decodeMembers(head.subarray(size + COUNT_BYTES))
  if (members === undefined) return 'malformed member list'
  fields['members'] = members
  fields['bytes'] = body
  const length = readU32(head, size)
  return body.length === length ? undefined : `${body.length} bytes, ${length} expected`
}

function readValue(
  { size }: MessageLayout,
  head: Uint8Array,
  body: Uint8Array,
  fields: Record<string, unknown>,
): string | undefined {
  const length = head[size] ?? 0
  fields['value'] = latin1.decode(head.subarray(size + 1))
  const isWhole = head.length === size + 1 + length && body.length === 0
  return isWhole ? undefined : `expected exactly ${length} characters`
}

function readCommands(
  { size }: MessageLayout,
  head: Uint8Array,
  body: Uint8Array,
  fields: Record<string, unknown>,
): string | undefined {
  if (head.length !== size + COUNT_BYTES) return `${head.length} bytes, not ${size + COUNT_BYTES}`
  const length = readU32(head, size)
  if (body.length !== length) return `${body.length} bytes, ${length} expected`
  fields['bytes'] = body
  const count = fields['count'] as number
  return isPacked(body, count) ? undefined : `the bytes are not ${count} entries`
}

function readEnd({ size }: MessageLayout, head: Uint8Array, body: Uint8Array): string | undefined {
  const extra = head.length - size + body.length
  return extra === 0 ? undefined : `${extra} bytes too many`
}

function readRows(
  { size }: MessageLayout,
  head: Uint8Array,
  body: Uint8Array,
  fields: Record<string, unknown>,
): string | undefined {
  const rows = size + COUNT_BYTES
  const count = head.length < rows ? -1 : readU32(head, size)
  if (head.length !== rows + count * ROW_BYTES) return `expected exactly ${count} batches`
  const batches: Batch[] = []
  let offset = 0
  for (let at = rows; at < head.length; at += ROW_BYTES) {
    const length = readU32(head, at + 21)
    if (offset + length > body.length) return 'the body is shorter than its batches'
    const batch = readRow(head, at, body.subarray(offset, offset + length))
    if (typeof batch === 'string') return batch
    batches.push(batch)
    offset += length
  }
  fields['batches'] = batches
  return offset === body.length ? undefined : 'the body is longer than its batches'
}

function readRow(head: Uint8Array, at: number, bytes: Uint8Array): Batch | string {
  const index = readU53(head, at)
  const term = readU53(head, at + 8)
  const kind = KIND_OF_CODE.get(head[at + 16])
  const count = readU32(head, at + 17)
  if (index < 0 || term < 0) return `a batch's index or term is above ${MAX_INTEGER}`
  if (kind === undefined) return `unknown entry kind ${head[at + 16]}`
  if (!isPacked(bytes, count, kind)) return `the batch at ${index} does not hold ${count} entries`
  const batch: Batch = { index, term, kind, count, bytes }
  return kind === 'members' && membersIn(batch) === undefined
    ? `the entry at ${index} is a malformed configuration`
    : batch
}
