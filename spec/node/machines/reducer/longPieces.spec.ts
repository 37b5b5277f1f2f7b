import { Table } from 'rxraft/table'
import { describe, expect, it } from 'vitest'
import { structuredCodec } from '../../../../lib/codec.ts'
import { ChangedInPlace } from '../../../../lib/codec/changedInPlace.ts'
import type { Spare } from '../../../../lib/codec/longPieces.ts'
import { encodePiece, type PieceDecoder } from '../../../../lib/codec/statePieces.ts'
import { ChunkDecoder, ChunkEncoder } from '../../../../node/machines/reducer/chunks.ts'
import { importReleased } from '../../../../tools/rig/released.ts'

const CHUNK = 256 * 1024

/** So small a heap has the encoder spread its objects over several maps. */
const HEAP = { heapLimit: 2 ** 22 }

const ROOMS = {
  plenty: { ...HEAP, heap: Infinity, container: Infinity },
  'a copy': { ...HEAP, heap: -1, container: Infinity },
  none: { ...HEAP, heap: -1, container: -1 },
} satisfies Record<string, Spare>

const many = <T>(make: (n: number) => T, length = 6000) => Array.from({ length }, (_, n) => make(n))
const textOf = (n: number) => `${n}é`.padEnd(100)
const rowOf = (n: number) => ({ n, text: textOf(n), at: new Date(n), tags: [n / 4] })
const pairs = () => many((n) => [`k${n}`, rowOf(n)] as const)

type Entry = readonly [string, number]

const STATES: Record<string, () => unknown> = {
  'a Map': () => new Map(pairs()),
  'a Set': () => new Set(many(rowOf)),
  'an array': () => many(rowOf),
  'an array of fractions': () => many((n) => n / 3, 100_000),
  'an object': () =>
    Object.fromEntries([...many((n) => [textOf(n), n] as const), ['__proto__', 1]]),
  'an object that is in two places': () => {
    const object = Object.fromEntries(many((n) => [textOf(n), n] as const))
    return [object, object]
  },
  'an object without a prototype': () =>
    Object.assign(Object.create(null) as object, Object.fromEntries(pairs())),
  'rows that are in two places': () => {
    const rows = many(rowOf)
    return { byRow: new Map(rows.toReversed().map((row) => [row, row.tags])), rows }
  },
  'rows that contain their state': () => {
    const state: object[] = []
    state.push(...many((n) => ({ ...rowOf(n), state })))
    return state
  },
  'values longer than a chunk': () => ['x'.repeat(3 * CHUNK), 1, new Uint8Array(2 * CHUNK), 2n],
  'a Map beside a table': () => ({ table: Table.from(pairs()), map: new Map(pairs()) }),
}

/** `between` runs after each chunk. */
function encode(state: unknown, room: Spare, between = () => {}): Buffer {
  const encoder = new ChunkEncoder([state, 'next'], () => room)
  const chunks: Buffer[] = []
  for (let isDone = false; !isDone; between()) {
    encoder.next(
      (bytes, isLast) => {
        chunks.push(Buffer.from(bytes))
        isDone = isLast
      },
      (error) => {
        throw error
      },
    )
    // Commands are encoded meanwhile, in the same memory.
    encodePiece('y'.repeat(1000)).next()
  }
  return Buffer.concat(chunks)
}

function decode(bytes: Buffer, size: number, decoder = new ChunkDecoder()): unknown[] {
  const pieces: unknown[] = []
  for (let at = 0; at < bytes.length; at += size)
    pieces.push(...decoder.decode(bytes.subarray(at, at + size)))
  return pieces
}

/** Equal bytes also mean that the same objects are shared. */
const bytesOf = (value: unknown) => Buffer.from(structuredCodec().encode(value))

describe.each(Object.entries(STATES))('%s', (_, make) => {
  it.each(Object.entries(ROOMS))('comes back from a snapshot with room for %s', (_, room) => {
    const state = make()
    const bytes = encode(state, room)
    expect(bytes.length).toBeGreaterThan(2 * CHUNK)
    for (const size of [CHUNK, 9973]) {
      const [restored, next] = decode(bytes, size)
      expect(bytesOf(restored).equals(bytesOf(state))).toBe(true)
      expect(next).toBe('next')
    }
  })

  it('is restored by 0.9 from a snapshot without room', async () => {
    const old = await importReleased<{ PieceDecoder: typeof PieceDecoder }>(
      'lib/codec/statePieces.ts',
    )
    const [state, decoder, pieces] = [make(), new old.PieceDecoder(), [] as unknown[]]
    const bytes = encode(state, ROOMS.none)
    for (let at = 0; at < bytes.length; at += 4 + bytes.readUInt32LE(at))
      pieces.push(...decoder.decode(bytes.subarray(at + 4, at + 4 + bytes.readUInt32LE(at))))
    expect(bytesOf(pieces[0]).equals(bytesOf(state))).toBe(true)
  })
})

it.each([
  ['a Map', (entries: readonly Entry[]) => new Map(entries)],
  ['an object with long keys', (entries: readonly Entry[]) => Object.fromEntries(entries)],
])('%s is decoded a chunk at a time', (_, make) => {
  const bytes = encode(make(many((n) => [textOf(n), n], 30_000)), ROOMS.plenty)
  const decoder = new ChunkDecoder()
  decode(bytes.subarray(0, bytes.length / 2), CHUNK, decoder)
  expect(decoder.pendingBytes).toBe(CHUNK)
})

it.each([
  ['is longer', 1, 'unexpected bytes'],
  ['is shorter', -1, 'the bytes end within a value'],
])('a long piece whose length %s than its value is refused', (_, more, message) => {
  const bytes = encode(many(textOf), ROOMS.plenty)
  bytes.writeUInt32LE(bytes.readUInt32LE(0) + more, 0)
  expect(() => decode(bytes, CHUNK)).toThrow(message)
})

describe.each<[string, (rows: Map<string, { n: number }>) => unknown]>([
  ['changes a row', (rows) => (rows.get('k5999')!.n = 5998)],
  ['deletes a row', (rows) => rows.delete('k5999')],
  ['adds a cycle', (rows) => Object.assign(rows.get('k5999')!, { own: rows.get('k5999') })],
])('a machine that %s in place during a snapshot', (_, change) => {
  it.each(['plenty', 'a copy'] as const)(
    'has the earlier state in it, with room for %s',
    (room) => {
      const rows = new Map(pairs())
      const [restored] = decode(
        encode(rows, ROOMS[room], () => change(rows)),
        CHUNK,
      )
      expect(bytesOf(restored).equals(bytesOf(new Map(pairs())))).toBe(true)
    },
  )

  it('gets no snapshot without room', () => {
    const rows = new Map(pairs())
    expect(() => encode(rows, ROOMS.none, () => change(rows))).toThrow(ChangedInPlace)
  })
})
