// @module-tag search
import fc from 'fast-check'
import { crc32 } from 'node:zlib'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { decode, validateOutgoing } from '../../adapters/transport/codec.ts'
import { FrameReader, HEADER_BYTES, type Frame } from '../../adapters/net/frame.ts'
import { MessageWriter } from '../../adapters/transport/tcp/messageWriter.ts'
import { Arena } from '../../lib/protocol/support/arena.ts'
import { anyMessage } from '../adapters/transport/messages.ts'
import { damage, damaged } from './anything.ts'
import { runsOf } from '../support/searches.ts'

const LIMIT = 4096

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllGlobals()
})

/** Returns the size of the largest allocation so far, by arrays and by slabs. */
function watchMemory(): () => number {
  let largest = 0
  const Real = Uint8Array
  vi.stubGlobal(
    'Uint8Array',
    new Proxy(Real, {
      construct: (target, args: [unknown]) => {
        if (typeof args[0] === 'number') largest = Math.max(largest, args[0])
        return Reflect.construct(target, args) as Uint8Array
      },
    }),
  )
  const reserve = Arena.prototype.reserve
  vi.spyOn(Arena.prototype, 'reserve').mockImplementation(function (this: Arena, size) {
    largest = Math.max(largest, size)
    reserve.call(this, size)
  })
  return () => largest
}

/** Reads frames from bytes that arrive in chunks of this size. */
function read(bytes: Uint8Array, size: number): Frame[] {
  const reader = new FrameReader(LIMIT)
  const frames: Frame[] = []
  for (let at = 0; at < bytes.length; at += size) {
    reader.push(bytes.slice(at, at + size))
    for (let next = reader.next(); next !== undefined; next = reader.next()) {
      if (next.type === 'malformed') return frames
      frames.push({ ...next, head: next.head.slice() })
    }
  }
  return frames
}

/** Corrects both checksums of the first frame, if it is complete. */
function resealed(bytes: Uint8Array): Uint8Array {
  const sealed = Buffer.from(bytes)
  if (sealed.length < HEADER_BYTES) return sealed
  const length = sealed.readUInt32LE(6)
  const end = HEADER_BYTES + sealed.readUInt32LE(10)
  if (end > sealed.length || HEADER_BYTES + length < end) return sealed
  sealed.writeUInt32LE(crc32(sealed.subarray(end, HEADER_BYTES + length)), 14)
  sealed.writeUInt32LE(crc32(sealed.subarray(4, end)), 0)
  return sealed
}

const pieces = fc.integer({ min: 1, max: 200 })

describe('frames from an unknown sender', () => {
  it('random bytes never allocate more memory than the limit, however they are cut [F53] [F63]', () => {
    const largest = watchMemory()
    const header = fc.tuple(fc.constantFrom(1, 7, 11, 12), fc.nat(0xffff_ffff), fc.nat(0xffff_ffff))
    fc.assert(
      fc.property(header, fc.uint8Array({ maxLength: 300 }), pieces, (fields, rest, size) => {
        const [kind, length, headLength] = fields
        const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES), rest])
        bytes.set([1, kind], 4)
        bytes.writeUInt32LE(length, 6)
        bytes.writeUInt32LE(headLength, 10)
        read(bytes, size)
        read(resealed(bytes), size)
      }),
      { numRuns: runsOf(2_000) },
    )
    expect(largest()).toBeLessThanOrEqual(Math.max(LIMIT, 64 * 1024))
    expect(largest()).toBeGreaterThan(0)
  })

  it('a damaged frame with valid checksums gives a valid message or none [F55] [F57] [F58]', () => {
    let legal = 0
    const largest = watchMemory()
    fc.assert(
      fc.property(
        anyMessage,
        fc.array(damage, { minLength: 1, maxLength: 3 }),
        pieces,
        (message, all, size) => {
          const sheet = new MessageWriter()
          sheet.add(message)
          const wire = new Uint8Array(Buffer.concat(sheet.finish()))
          for (const { type, head, body } of read(resealed(all.reduce(damaged, wire)), size)) {
            if (type !== 'message') continue
            const decoded = decode(head, body)
            if (decoded.type === 'malformed') continue
            legal++
            expect(validateOutgoing(decoded)).toBeUndefined()
          }
        },
      ),
      { numRuns: runsOf(2_000) },
    )
    expect(legal).toBeGreaterThan(20)
    expect(largest()).toBeLessThanOrEqual(1 << 20)
  })
})
