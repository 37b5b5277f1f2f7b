import { deepStrictEqual } from 'node:assert'
import { crc32 } from 'node:zlib'
import { frame, FrameReader, HEADER_BYTES, type Frame } from '../../../adapters/net/frame.ts'
import { decodeHello, encodeHello } from '../../../adapters/net/hello.ts'
import { decode, validateOutgoing } from '../../../adapters/transport/codec.ts'
import { decodeEnvelope, encodeEnvelope } from '../../../adapters/transport/codec/envelopes.ts'
import { decodeIdentity, encodeIdentity } from '../../../adapters/transport/tcp/clusterIdentity.ts'
import { MessageWriter } from '../../../adapters/transport/tcp/messageWriter.ts'
import { Parts } from '../../../adapters/transport/tcp/parts.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import { bigAppend, sampleMessages } from '../../../extensions/testing/laws/transport/messages.ts'
import { chunksOf, joinParts, partsOf, type Target } from '../target.ts'

const LIMIT = 4096
const identity = { id: 'c1'.repeat(16), isConfirmed: true }

/** Each part is a frame between servers. What a server accepts has one encoding, however the network cuts it. */
export const frames: Target = {
  seeds() {
    const parts = new Parts({ from: 'a', to: 'b', message: bigAppend(2, 3) })
    return [
      ...sampleMessages(2).map(encoded),
      joinParts([parts.begin(), frame('ping', new Uint8Array(8)), Buffer.concat(parts.next())]),
      frame('hello', encodeHello({ cluster: 'c', from: 'a', to: 'b', incarnation: '1' })),
      frame('identity', encodeIdentity(identity)),
    ]
  },
  check(input) {
    const bytes = Buffer.concat(partsOf(input).map(withChecksums))
    const whole = read([bytes])
    deepStrictEqual(read(chunksOf(bytes, 1 + (input[0] ?? 0))), whole)
    whole.forEach(checkFrame)
  },
}

/** A message for a transport of the application. */
export const envelopes: Target = {
  seeds: () =>
    sampleMessages(2).map((message) => encodeEnvelope({ from: 'a', to: 'b', identity, message })),
  check(input) {
    const bytes = Buffer.from(input)
    if (bytes.length >= 4) bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0)
    const envelope = decodeEnvelope(bytes)
    if ('message' in envelope) deepStrictEqual(decodeEnvelope(encodeEnvelope(envelope)), envelope)
  },
}

function encoded(message: Message): Buffer {
  const writer = new MessageWriter()
  writer.add(message)
  return Buffer.concat(writer.finish())
}

/** Also corrects the length, unless the first byte is 0. */
function withChecksums(part: Buffer): Buffer {
  const bytes = Buffer.from(part)
  if (bytes.length < HEADER_BYTES) return bytes
  if (bytes[0] !== 0) bytes.writeUInt32LE(bytes.length - HEADER_BYTES, 6)
  const end = HEADER_BYTES + bytes.readUInt32LE(10)
  bytes.writeUInt32LE(crc32(bytes.subarray(end)), 14)
  bytes.writeUInt32LE(crc32(bytes.subarray(4, end)), 0)
  return bytes
}

function read(chunks: readonly Buffer[]): Frame[] {
  const reader = new FrameReader(LIMIT)
  const found: Frame[] = []
  for (const chunk of chunks) {
    reader.push(chunk)
    for (let next = reader.next(); next !== undefined; next = reader.next()) {
      if (next.type === 'malformed') return found
      found.push({ ...next, head: next.head.slice() })
    }
  }
  return found
}

function checkFrame({ type, head, body }: Frame): void {
  if (type === 'hello') {
    const hello = decodeHello(head)
    if ('from' in hello) deepStrictEqual(encodeHello(hello), head)
  } else if (type === 'identity') {
    const found = decodeIdentity(head)
    if ('isConfirmed' in found) deepStrictEqual(encodeIdentity(found), head)
  } else if (type === 'message') {
    const message = decode(head, body)
    if (message.type === 'malformed') return
    deepStrictEqual(validateOutgoing(message), undefined)
    deepStrictEqual(encoded(message).subarray(HEADER_BYTES), Buffer.concat([head, body]))
  }
}
