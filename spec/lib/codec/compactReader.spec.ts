import { inspect } from 'node:util'
import { expect, it } from 'vitest'
import { structuredCodec } from '../../../lib/codec.ts'
import { PieceDecoder } from '../../../lib/codec/statePieces.ts'

const codec = structuredCodec()
const shown = (value: unknown) =>
  inspect(value, { depth: null, showHidden: true, getters: true, maxArrayLength: null })
const fields = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`f${count - i}`, i]))

it.each<[string, () => unknown]>([
  ['the order of keys', () => ({ b: 1, 7: 2, a: undefined, 3: null, '': 4, '-1': 5 })],
  ['a field named __proto__', () => JSON.parse('{"a":1,"__proto__":{"b":2}}') as unknown],
  ['names of the prototype', () => ({ constructor: 1, toString: 2, toJSON: 3 })],
  ['names that JSON escapes', () => ({ '"\\\n': 1, '\ud800': 2, '\ufeff': 3, 'a,b': 4 })],
  ['no prototype', () => Object.assign(Object.create(null) as object, { a: 1 })],
  ['127 and 128 fields', () => [fields(127), fields(128), {}]],
  ['numbers', () => [[0.5, 1, -0, NaN, 2 ** 40, -1, 64], [1, 0.5, 'a'], [0.5, { a: 0.5 }], []]],
  [
    'integers',
    () => [63, 64, 127, 128, 255, 256, 65_536, 2 ** 31, 2 ** 32 - 1, -33, null, false, true],
  ],
  ['holes', () => [Object.assign(new Array(4), { 1: 0.5 }), new Array(20)]],
  ['texts', () => ['', 'a', 'é', 'ab', 'ab', 'ba', '\ud800', '😀'.repeat(99)]],
  ['binary values', () => [Buffer.of(1), Uint8Array.of(2), Float64Array.of(3)]],
  ['an object that contains itself', () => ((row: object) => Object.assign(row, { row }))({})],
  ['a shared list of fractions', () => ((list) => ({ a: list, b: list }))([0.5])],
])('a restore gives the same values as the codec: %s', (_, make) => {
  const bytes = codec.encode([make(), make(), make()])
  const [restored] = new PieceDecoder().decode(bytes)
  expect(shown(restored)).toBe(shown(codec.decode(bytes)))
  expect(codec.encode(restored)).toEqual(bytes)
})

it('lists whose heads lie reserve no more than the piece has bytes', () => {
  const heads = Buffer.alloc(5 * 4_000, Buffer.of(0xdd, 0, 0x0f, 0, 0))
  const bytes = Buffer.concat([heads, Buffer.alloc(0x0f_0000, 0xc1)])
  expect(() => new PieceDecoder().decode(bytes)).toThrow('unknown first byte')
})
