import { Table } from 'rxraft/table'
import { describe, expect, it } from 'vitest'
import { message, msgpack, structuredCodec, type Codec } from '../../../lib/codec.ts'
import { pack } from '../../../lib/codec/msgpackr.ts'
import { PieceDecoder } from '../../../lib/codec/statePieces.ts'
import { DecodedCommands } from '../../../node/machines/decodedCommands.ts'
import { collectGarbage } from '../../support/memory.ts'

new DecodedCommands(msgpack())

/** The heap that the result of `make` keeps alive, with what caches keep. */
function heapOf(make: () => unknown): number {
  collectGarbage()
  const before = process.memoryUsage().heapUsed
  const held = [make()]
  collectGarbage()
  return process.memoryUsage().heapUsed - before + held.length
}

/** Creates no shape in V8 that the decoder could find. */
function rowOf(prefix: string, value: unknown, count = 24): object {
  const row = Object.create(null) as Record<string, unknown>
  for (let i = 0; i < count; i++) row[`${prefix}${i}`] = i === 3 ? value : i
  return row
}

/** The encoder's copies would leave their shapes behind, so the names change in the bytes. */
const renamed = (bytes: Uint8Array, name: string): Uint8Array =>
  Buffer.from(Buffer.from(bytes).toString('latin1').replaceAll('name', name), 'latin1')

const ROWS = 2_000
const many = <T>(make: (i: number) => T): T[] => Array.from({ length: ROWS }, (_, i) => make(i))

describe('a decoded object of 24 fields is no hash table', () => {
  const row = (value: unknown) => ({ ...rowOf('name', value) })
  it.each<[string, string, Codec<unknown>, number, (i: number) => unknown]>([
    ['a command', 'aaaa', msgpack(), ROWS, () => ({ type: 'add', row: row(0) })],
    ['a command with a date', 'bbbb', msgpack(), ROWS, () => row(new Date(0))],
    ['a field whose type changes', 'cccc', msgpack(), ROWS, (i) => row(i < 9 ? i : i / 7)],
    ['the rows of one result', 'dddd', message('result'), 1, () => many(row)],
    [
      'a table in a result',
      'eeee',
      message('result'),
      1,
      () => Table.from(many((i) => [i, row(i)])),
    ],
    ['a stored result', 'ffff', structuredCodec(), ROWS, row],
  ])('%s', (_, name, codec, length, valueOf) => {
    const all = Array.from({ length }, (_, i) => renamed(codec.encode(valueOf(i)), name))
    expect(heapOf(() => all.map((bytes) => codec.decode(bytes))) / ROWS).toBeLessThan(700)
  })
})

it('the shapes of commands with ever new keys take a bounded memory', () => {
  const codec = msgpack()
  const bytes = codec.encode([rowOf('name', 0), rowOf('name', 0)])
  const decodeAll = (first: number) =>
    void many((i) => codec.decode(renamed(bytes, (first + i).toString(36).padStart(4, 'z'))))
  expect(heapOf(() => decodeAll(0))).toBeLessThan(2e6)
})

it('a restore does not keep the texts that a hook has parsed', () => {
  const [decoder, codec] = [new PieceDecoder(), structuredCodec()]
  const restore = () => {
    for (let i = 0; i < 80; i++) decoder.decode(codec.encode(String(i).padEnd(1e6)))
  }
  expect(heapOf(restore)).toBeLessThan(36e6)
})

it('the encoder keeps no keys of a large state', () => {
  // msgpackr cleans up by itself, but never twice in a row.
  for (const name of ['first', 'second', 'third']) {
    const rows = () => Array.from({ length: 20_000 }, (_, i) => ({ [`${name}-${i}`]: i }))
    expect(heapOf(() => void pack(rows(), 'state'))).toBeLessThan(1_000_000)
  }
})
