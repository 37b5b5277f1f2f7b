// @module-tag search
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { hashOf, hashOfEntry } from '../../../kv/store/hashes.ts'

it('hashes differ for values that differ in one bit or in their length', () => {
  const bytes = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 40 }),
    fc.integer({ min: 500, max: 530 }).map((length) => new Uint8Array(length)),
  )
  fc.assert(
    fc.property(bytes, fc.nat(), fc.nat(7), (value, at, bit) => {
      const other = value.slice()
      other[at % value.length]! ^= 1 << bit
      expect(hashOf('key', other, 1)).not.toBe(hashOf('key', value, 1))
      expect(hashOf('key', value.subarray(1), 1)).not.toBe(hashOf('key', value, 1))
    }),
    { numRuns: 1_000 },
  )
})

it('hashes of a hundred thousand values hardly ever collide, whichever part differs', () => {
  const count = 100_000
  const bytesOf = (i: number): Uint8Array => new Uint8Array(new Uint32Array([7, i, 7]).buffer)
  const kinds: ((i: number) => number)[] = [
    (i) => hashOf(`key-${i}`, new Uint8Array(8), 1, 0),
    (i) => hashOf('key', bytesOf(i), 1, 0),
    (i) => hashOf('key', new Uint8Array(8), i, 0),
    (i) => hashOf('key', new Uint8Array(8), 1, i * 2 ** 32),
    (i) => hashOf(String.fromCharCode(i % 300), bytesOf(i), i, i),
  ]
  for (const kind of kinds) {
    const hashes = new Set(Array.from({ length: count }, (_, i) => kind(i)))
    // Random hashes would have about one collision.
    expect(hashes.size).toBeGreaterThan(count - 10)
  }
})

it('a hash depends on the order of its parts', () => {
  expect(hashOf('a', 'b')).not.toBe(hashOf('b', 'a'))
  expect(hashOf('ab', '')).not.toBe(hashOf('a', 'b'))
})

it('the hash of an entry never changes, because servers of different versions compare it', () => {
  const entry = ['key', Uint8Array.of(1, 2, 3), 2 ** 40 + 7, 2 ** 33 + 1] as const
  expect([hashOfEntry(...entry), hashOf(...entry)]).toEqual([1082393761, 1082393761])
})
