// @module-tag search
import fc from 'fast-check'
import { msgpack } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { commandCodec, resultCodec } from '../../../kv/store/codec.ts'
import type { Command, Condition, Ttl, Result, Write } from '../../../kv/store/types.ts'
import { runsOf } from '../../support/searches.ts'

const key = fc.oneof(
  fc.string({ maxLength: 40 }),
  fc.string({ unit: 'binary', maxLength: 40 }),
  fc.constantFrom('', 'a'.repeat(31), 'a'.repeat(32), 'é', '\x7f', '\x80', '\0'),
)
const value = fc.oneof(
  fc.uint8Array({ maxLength: 70 }),
  fc.nat(600).map((length) => new Uint8Array(length).fill(length)),
)
const version = fc.oneof(fc.nat(), fc.nat(Number.MAX_SAFE_INTEGER))
const condition: fc.Arbitrary<Condition> = fc.oneof(
  { arbitrary: fc.constant(null), weight: 4 },
  fc.constantFrom('absent' as const, 'present' as const),
  version,
)
const life: fc.Arbitrary<Ttl> = fc.record({ ttl: version, at: version })
const write: fc.Arbitrary<Write> = fc.oneof(
  { arbitrary: fc.tuple(fc.constant('put' as const), key, value, condition), weight: 4 },
  fc.tuple(fc.constant('put' as const), key, value, condition, life),
  fc.tuple(fc.constant('delete' as const), key, condition),
)
const command: fc.Arbitrary<Command> = fc.oneof(
  { arbitrary: write, weight: 4 },
  fc.tuple(fc.constant('once' as const), key, key, write),
  fc.tuple(fc.constant('time' as const), version),
)

/** Treats `Buffer` and `Uint8Array` as equal. */
const plain = (value: unknown): unknown =>
  value instanceof Uint8Array
    ? [...value]
    : Array.isArray(value)
      ? value.map((item) => plain(item))
      : value

/** Puts the bytes between others. */
function within(bytes: Uint8Array): { all: Uint8Array; start: number; end: number } {
  const all = new Uint8Array(bytes.length + 9).fill(0x94)
  all.set(bytes, 4)
  return { all, start: 4, end: 4 + bytes.length }
}

describe('encoded commands', () => {
  it('a command is encoded exactly as MessagePack does it', () => {
    const any = msgpack<Command>()
    const codec = commandCodec()
    fc.assert(
      fc.property(command, (command) => {
        const bytes = codec.encode(command)
        const expected = any.encode(command)
        expect([...bytes]).toEqual([...expected])
        expect(plain(codec.decode(bytes))).toEqual(plain(any.decode(expected)))
        const { all, start, end } = within(bytes)
        expect(plain(codec.decodeWithin!(all, start, end))).toEqual(plain(any.decode(expected)))
      }),
      { numRuns: runsOf(2_000) },
    )
  })

  it('an invalid command is refused as MessagePack does it, and never read beyond its end', () => {
    const any = msgpack<Command>()
    const codec = commandCodec()
    const outcome = (decode: () => unknown): unknown => {
      try {
        return plain(decode())
      } catch {
        return 'refused'
      }
    }
    const put = fc.tuple(
      fc.constant('put' as const),
      key,
      fc.uint8Array({ maxLength: 9 }),
      fc.constant(null),
    )
    fc.assert(
      fc.property(put, fc.nat(50), fc.nat(255), fc.nat(3), (item, at, byte, cut) => {
        const bytes = codec.encode(item).slice()
        if (at < bytes.length) bytes[at] = byte
        const damaged = bytes.slice(0, bytes.length - cut)
        const { all, start, end } = within(damaged)
        const expected = outcome(() => any.decode(damaged))
        expect(outcome(() => codec.decode(damaged))).toEqual(expected)
        expect(outcome(() => codec.decodeWithin!(all, start, end))).toEqual(expected)
      }),
      { numRuns: runsOf(5_000) },
    )
  })

  it('a command ends where its bytes end, even if others look like an end', () => {
    const codec = commandCodec()
    const nil = 0xc0
    const bytes = codec.encode(['put', 'x', Uint8Array.of(1, nil, 2), null]).slice()
    const lengthAt = bytes.length - 5
    expect(bytes[lengthAt]).toBe(3)
    const all = new Uint8Array(bytes.length + 9).fill(nil)
    for (const length of [1, 4, 9]) {
      bytes[lengthAt] = length
      all.set(bytes)
      expect(() => codec.decode(bytes)).toThrow()
      expect(() => codec.decodeWithin!(all, 0, bytes.length)).toThrow()
    }
  })

  it('an encoded command does not change when others are encoded', () => {
    const codec = commandCodec()
    const all = Array.from({ length: 2_000 }, (_, i): Command => {
      return ['put', `key${i}`, new Uint8Array(i % 99).fill(i), null]
    })
    const bytes = all.map((command) => codec.encode(command))
    expect(bytes.map((bytes) => plain(codec.decode(bytes)))).toEqual(
      all.map((command) => plain(command)),
    )
  })
})

describe('encoded results', () => {
  const at = fc.record({ index: version, term: version })
  const result: fc.Arbitrary<Result> = fc.oneof(
    { arbitrary: fc.record({ ok: fc.constant(true as const), version }), weight: 3 },
    fc.record({ ok: fc.constant(true as const), version, first: at }),
    fc.record({ ok: fc.constant(true as const), version, expired: fc.array(key) }),
    fc.record({
      ok: fc.constant(false as const),
      reason: fc.constantFrom('condition' as const, 'not-found' as const),
      version,
    }),
    fc.record({ ok: fc.constant(false as const), reason: fc.constant('reused' as const), version }),
  )

  it('a result can be decoded wherever its bytes are', () => {
    const codec = resultCodec()
    fc.assert(
      fc.property(result, (result) => {
        const bytes = codec.encode(result)
        const { all, start, end } = within(bytes)
        expect(codec.decode(bytes)).toEqual(result)
        expect(codec.decodeWithin!(all, start, end)).toEqual(result)
      }),
      { numRuns: runsOf(1_000) },
    )
  })

  it('the result of a successful write is encoded as a number', () => {
    const codec = resultCodec()
    for (const version of [1, 0xffff_ffff, 2 ** 32, Number.MAX_SAFE_INTEGER]) {
      expect(msgpack().decode(codec.encode({ ok: true, version }))).toBe(version)
    }
  })
})
