import { isPacked, LENGTH_BYTES, pack, unpack } from '../../../lib/protocol/batch.ts'
import { InvariantError } from '../../../lib/protocol/errors.ts'
import { readU32, writeU32 } from '../../../lib/protocol/support/integers.ts'
import type { Envelope, Message } from '../../../lib/protocol/messages.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import { malformed, type Malformed } from '../../net/frame.ts'
import { decodeText } from '../../net/hello.ts'
import { bodyLength, decode, headLength, validateOutgoing, writeHead } from '../codec.ts'
import { decodeIdentity, encodeIdentity, unsendableIdentity } from '../tcp/clusterIdentity.ts'

const FORMAT = 1
/** A CRC-32 of the rest, the format, and the length of the fields. The body of the message follows the fields. */
const HEADER_BYTES = 9

type Fields = [from: Uint8Array, to: Uint8Array, identity: Uint8Array, head: Uint8Array]

const utf8 = new TextEncoder()

/** Encodes an envelope with a checksum, and without its `address`. Throws `InvariantError` for an invalid message. */
export function encodeEnvelope({ from, to, identity, message }: Envelope): Uint8Array {
  const problem = validateOutgoing(message) ?? (identity && unsendableIdentity(identity))
  if (problem !== undefined)
    throw new InvariantError(`cannot encode a message to ${to}: ${problem}`)
  const cluster = identity === undefined ? new Uint8Array(0) : encodeIdentity(identity)
  const names = pack([utf8.encode(from), utf8.encode(to), cluster])
  // The head is the fourth of the packed fields, and is written in place.
  const headStart = HEADER_BYTES + names.length + LENGTH_BYTES
  const headBytes = headLength(message)
  const bytes = new Uint8Array(headStart + headBytes + bodyLength(message))
  bytes.set(names, HEADER_BYTES)
  writeU32(bytes, headStart - LENGTH_BYTES, headBytes)
  let at = writeHead(message, bytes, headStart)
  writeU32(bytes, 5, at - HEADER_BYTES)
  for (const part of bodyOf(message)) {
    bytes.set(part, at)
    at += part.length
  }
  bytes[4] = FORMAT
  writeU32(bytes, 0, crc32(bytes.subarray(4)))
  return bytes
}

function bodyOf(message: Message): readonly Uint8Array[] {
  if (message.type === 'append') return message.batches.map(({ bytes }) => bytes)
  return 'bytes' in message ? [message.bytes] : []
}

/**
 * Decodes and checks an envelope. Returns `Malformed` for wrong bytes, and never throws. It does not authenticate the
 * sender. Entries are views of `bytes`, so do not reuse that memory.
 */
export function decodeEnvelope(input: Uint8Array | ArrayBuffer): Envelope | Malformed {
  const bytes = viewOf(input)
  if (bytes === undefined) return malformed('expected a Uint8Array or an ArrayBuffer')
  if (bytes.length < HEADER_BYTES || readU32(bytes, 0) !== crc32(bytes.subarray(4))) {
    return malformed('the envelope does not match its checksum')
  }
  if (bytes[4] !== FORMAT) return malformed(`unknown format ${bytes[4]!}: expected ${FORMAT}`)
  const end = HEADER_BYTES + readU32(bytes, 5)
  const packed = bytes.subarray(HEADER_BYTES, end)
  if (end > bytes.length || !isPacked(packed, 4)) return malformed('expected four fields')
  const fields = unpack({ index: 0, term: 0, kind: 'command', count: 4, bytes: packed })
  return decodeFields(fields as Fields, bytes.subarray(end))
}

function viewOf(input: unknown): Uint8Array | undefined {
  if (isInstance(input, ArrayBuffer)) return new Uint8Array(input)
  if (!ArrayBuffer.isView(input)) return undefined
  return new Uint8Array(input.buffer, input.byteOffset, input.byteLength)
}

function decodeFields(
  [sender, receiver, cluster, head]: Fields,
  body: Uint8Array,
): Envelope | Malformed {
  const [from, to] = [decodeText(sender), decodeText(receiver)]
  if (!from || !to) return malformed('expected the ids of sender and receiver in UTF-8')
  const message = decode(head, body)
  if (message.type === 'malformed') return message
  if (cluster.length === 0) return { from, to, message }
  const identity = decodeIdentity(cluster)
  return 'reason' in identity ? identity : { from, to, identity, message }
}
