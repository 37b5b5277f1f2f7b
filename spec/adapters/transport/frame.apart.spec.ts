// @module-tag search
import fc from 'fast-check'
import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, it } from 'vitest'
import { decode } from '../../../adapters/transport/codec.ts'
import { layoutOf } from '../../../lib/contracts/messageLayout.ts'
import {
  frame,
  FrameReader,
  HEADER_BYTES,
  type Frame,
  type Malformed,
} from '../../../adapters/net/frame.ts'
import { MessageWriter } from '../../../adapters/transport/tcp/messageWriter.ts'
import type { Append, Message } from '../../../lib/protocol/messages.ts'
import { anyMessage, bigAppend } from './messages.ts'

const LIMIT = 1 << 20

function toWire(...messages: readonly Message[]): Uint8Array {
  const sheet = new MessageWriter()
  for (const message of messages) sheet.add(message)
  const { bytes } = sheet
  const wire = Uint8Array.from(Buffer.concat(sheet.finish()))
  expect(wire.length).toBe(bytes)
  return wire
}

/** Feeds the chunks to a reader, and returns the frames. Heads are copied, because they are views. */
function read(chunks: Iterable<Uint8Array>, limit = LIMIT): (Frame | Malformed)[] {
  const reader = new FrameReader(limit)
  const frames: (Frame | Malformed)[] = []
  for (const chunk of chunks) {
    reader.push(chunk)
    for (let next = reader.next(); next !== undefined; next = reader.next()) {
      frames.push(next.type === 'malformed' ? next : { ...next, head: next.head.slice() })
      if (next.type === 'malformed') return frames
    }
  }
  return frames
}

const messagesIn = (chunks: Iterable<Uint8Array>): (Message | Malformed)[] =>
  read(chunks).map((item) => (item.type === 'malformed' ? item : decode(item.head, item.body)))

function* chunksOf(bytes: Uint8Array, sizes: readonly number[]): Iterable<Uint8Array> {
  for (let at = 0, i = 0; at < bytes.length; i++) {
    const size = sizes[i % sizes.length]!
    // Each chunk is overwritten after use, as a socket may do.
    const chunk = bytes.slice(at, at + size)
    yield chunk
    chunk.fill(0xee)
    at += size
  }
}

describe('frames', () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 5 })

  it('frames are read as they were written, however the stream is cut', () => {
    fc.assert(
      fc.property(fc.array(anyMessage, { maxLength: 8 }), sizes, (messages, cuts) => {
        expect(messagesIn(chunksOf(toWire(...messages), cuts))).toStrictEqual(messages)
      }),
    )
  })

  it('frames of hundreds of kilobytes are read from many chunks', () => {
    const messages = [bigAppend(4096, 64), bigAppend(1, 5), bigAppend(2, 100_000)]
    expect(messagesIn(chunksOf(toWire(...messages), [65_536]))).toStrictEqual(messages)
  })

  it('frames do not keep the chunk in memory that brought them, and lie together', () => {
    const chunk = toWire(bigAppend(1, 6), bigAppend(1, 10_000))
    const [small, large] = messagesIn([chunk]) as [Append, Append]
    expect(small.batches[0]!.bytes.buffer).not.toBe(chunk.buffer)
    expect(large.batches[0]!.bytes.buffer).toBe(small.batches[0]!.bytes.buffer)
    expect(Buffer.isBuffer(large.batches[0]!.bytes)).toBe(false)
  })

  it('large entries are sent without a copy', () => {
    const message = bigAppend(4, 64 * 1024)
    const sheet = new MessageWriter()
    sheet.add(message)
    sheet.add(message)
    const pieces = sheet.finish()
    expect(pieces).toHaveLength(4)
    expect(pieces[1]).toBe(message.batches[0]!.bytes)
    expect(pieces[3]).toBe(message.batches[0]!.bytes)
    expect(sheet.finish()).toEqual([])
  })

  it('small messages share a piece of memory', () => {
    const sheet = new MessageWriter()
    for (let i = 0; i < 500; i++) sheet.add(bigAppend(1, 8, i + 1))
    expect(sheet.finish()).toHaveLength(1)
  })
})

describe('frames of an unknown sender', () => {
  const wire = toWire(bigAppend(3, 20))
  const change = (at: number, ...values: number[]): Uint8Array => {
    const changed = wire.slice()
    changed.set(values, at)
    return changed
  }
  const reasonOf = (bytes: Uint8Array, limit?: number): string => {
    const [first] = read([bytes], limit)
    return first?.type === 'malformed' ? first.reason : `accepted: ${first?.type}`
  }

  it('a frame that is too long is refused before any memory is reserved for it [F53] [F54] [bug 65]', () => {
    const before = process.memoryUsage().arrayBuffers
    for (const length of [LIMIT + 1, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1]) {
      const bytes = change(6, length, length >>> 8, length >>> 16, length >>> 24)
      expect(reasonOf(bytes)).toBe(`${length} bytes: at most ${LIMIT} are allowed`)
    }
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(LIMIT)
  })

  it('a frame is accepted at the limit, and refused one byte above it', () => {
    const length = wire.length - HEADER_BYTES
    expect(reasonOf(wire, length)).toBe('accepted: message')
    expect(reasonOf(wire, length - 1)).toMatch(/at most/)
  })

  it('a frame with a wrong version, type, head or body is refused [F57]', () => {
    expect(reasonOf(change(4, 2))).toMatch(/version 2/)
    expect(reasonOf(change(5, 0))).toMatch(/type 0/)
    expect(reasonOf(change(5, 99))).toMatch(/type 99/)
    expect(reasonOf(change(5, 1))).toMatch(/a body in a frame of type hello/)
    expect(reasonOf(change(10, 255, 255))).toMatch(/a head of/)
  })

  it('a frame is refused when any of its bits is flipped [F55]', () => {
    for (let bit = 0; bit < wire.length * 8; bit++) {
      const bytes = wire.slice()
      bytes[bit >> 3]! ^= 1 << (bit & 7)
      const [first] = read([bytes, new Uint8Array(LIMIT)])
      expect(first?.type, `bit ${bit}`).toBe('malformed')
    }
  })

  it('mutated, cut and spliced frames never get through altered', () => {
    const splice = fc.record({
      at: fc.nat(),
      removed: fc.nat(6),
      added: fc.uint8Array({ maxLength: 6 }),
    })
    fc.assert(
      fc.property(fc.array(anyMessage, { maxLength: 4 }), splice, (messages, change) => {
        const bytes = [...toWire(...messages)]
        bytes.splice(change.at % (bytes.length + 1), change.removed, ...change.added)
        const heard = messagesIn([Uint8Array.from(bytes)]).filter(
          (item) => item.type !== 'malformed',
        )
        for (const message of heard) {
          expect(messages.some((said) => isDeepStrictEqual(said, message))).toBe(true)
        }
      }),
      { numRuns: 500 },
    )
  })

  it('random bytes never throw, and never reserve memory beyond the limit', () => {
    const noise = fc.uint8Array({ minLength: 1, maxLength: 200 })
    fc.assert(
      fc.property(noise, fc.boolean(), (bytes, isOfThisVersion) => {
        if (isOfThisVersion && bytes.length > 5) bytes.set([1, 7], 4)
        for (const item of read([bytes])) expect(item.type).toBe('malformed')
      }),
      { numRuns: 2_000 },
    )
  })

  it('a frame with a right checksum and a malformed message is refused by the decoder', () => {
    const head = Uint8Array.of(200, 1, 2, 3)
    expect(messagesIn([frame('message', head)])).toEqual([
      { type: 'malformed', reason: 'unknown message code 200' },
    ])
  })
})

describe('docs/internals/peer-protocol.md', () => {
  const page = readFileSync(
    new URL('../../../docs/internals/peer-protocol.md', import.meta.url),
    'utf8',
  )

  it('the example in peer-protocol.md has the bytes that are sent', () => {
    const example = /## An example.*?```\n([0-9a-f ]+)\n```/s.exec(page)![1]!
    const wire = toWire({ type: 'appended', term: 258, match: 3 })
    expect(Buffer.from(wire).toString('hex')).toBe(example.replaceAll(' ', ''))
  })

  it('peer-protocol.md lists every message with its code and its fields in order', () => {
    const table = page.split('\n## Messages\n')[1]!.split('\n## ')[0]!
    const rows = [...table.matchAll(/^\| (\d+) +\| `(\w+)` +\| ([^;|]*)/gm)]
    const listed = rows.map(([, code, type, fields]) => [Number(code), type, fields!.trim()])
    const sent = [...layoutOf.values()].map(({ code, type, fields }) => [
      code,
      type,
      fields.map(([name, kind]) => `${kind === 'integer' ? 'u53' : 'flag'} ${name}`).join(', '),
    ])
    expect(listed).toEqual(sent)
  })
})
