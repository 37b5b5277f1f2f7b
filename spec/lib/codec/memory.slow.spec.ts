import { Packr } from 'msgpackr'
import { Table } from 'rxraft/table'
import { describe, expect, it } from 'vitest'
import { message, msgpack } from '../../../lib/codec.ts'
import { checkMemory, MAX_MEMORY, memoryOf } from '../../../lib/codec/memory.ts'
import { doubled, repeated } from './large.ts'

const codec = msgpack<unknown>()
const answers = message<unknown>('answer')
const measure = (bytes: Uint8Array): number => memoryOf(bytes, 0, bytes.length, 'command')
const TOO_LARGE = expect.objectContaining({
  code: 'command-too-large',
  outcome: 'none',
  limit: MAX_MEMORY,
}) as Error

describe('the encoder refuses a command that would fill the memory', () => {
  it.each<[string, () => unknown]>([
    ['one array in 2^40 places', () => doubled(40, (x) => [x, x])],
    ['one object in 2^100 places', () => doubled(100, (x) => ({ a: x, b: x }))],
    ['one long text in many places', () => Array<string>(1e5).fill('x'.repeat(1e6))],
    ['one large bigint in many places', () => Array<bigint>(1e3).fill(1n << 5_000_000n)],
    ['objects with a sparse number as key', () => Array<object>(30_000).fill({ 1000: 1 })],
  ])('%s', (_, make) => expect(() => codec.encode(make())).toThrow(TOO_LARGE))
})

describe('the memory of bytes is known before they are decoded', () => {
  it.each<[string, () => Uint8Array]>([
    ['empty objects', () => repeated(5e6, [0x80])],
    ['empty binary values', () => repeated(3e6, [0xc4, 0])],
    ['errors', () => repeated(3e5, [...codec.encode(new Error())])],
    ['objects with a number as key', () => repeated(30_000, [0x81, 0xcd, 0x03, 0xe8, 0])],
    ['regular expressions', () => repeated(60_000, [...codec.encode(/\p{L}/u)])],
    ['tables', () => repeated(3e5, [...answers.encode(Table.empty())])],
    [
      'rows of a table',
      () => repeated(30_000, [...answers.encode(Table.from([[1, { 1000: 1 }]]))]),
    ],
    ['errors that repeat a text', () => chainOfErrors()],
  ])('too many %s are refused', (_, make) => expect(() => measure(make())).toThrow(TOO_LARGE))

  it('a million rows would fit', () => {
    const row = codec.encode({ id: 1e6, name: 'a name of usual length', price: 0.5 })
    expect(measure(repeated(1e4, [...row]))).toBeLessThan(MAX_MEMORY / 100)
  })

  it.each([{ structuredClone: true, useRecords: false }, { useRecords: true }])(
    'a shared reference is refused, and an entry of a log with one still decodes: %j',
    (options) => {
      const value = doubled(2, (x) => ({ a: x, b: x }))
      const bytes = new Packr(options).pack(value)
      expect(() => measure(bytes)).toThrow('command: a shared reference cannot be sent')
      expect(codec.decode(bytes)).toEqual(value)
    },
  )
})

it('the check of a value leaves one that contains itself to the encoder', () => {
  const value: Record<string, unknown> = { text: 'x'.repeat(1e6) }
  value['a'] = value['b'] = value
  expect(() => checkMemory(value, 'command')).not.toThrow()
})

/** Each error has the next one in its message. */
function chainOfErrors(): Uint8Array {
  const link = [0xd4, 0x65, 0, 0x93, 0xa0, 0x92, 0]
  const start = Uint8Array.from(Array<number[]>(2_000).fill(link).flat())
  return Buffer.concat([start, codec.encode('x'.repeat(1e6)), Buffer.alloc(2_000, 0xc0)])
}
