// @module-tag search
import { Session } from 'node:inspector/promises'
import type { HeapProfiler } from 'node:inspector'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { msgpack, structuredCodec } from '../../../lib/codec.ts'
import * as current from '../../../lib/codec/statePieces.ts'
import { Table } from '../../../lib/table/index.ts'
import { importReleased } from '../../../tools/rig/released.ts'
import { collectGarbage } from '../../support/memory.ts'
import { anything, plain } from './values.ts'
import { runsOf } from '../../support/searches.ts'
import { frozen } from '../../support/frozen.ts'
import type { Old } from '../../../tools/freeze/fixture.ts'

const PIECES = 'lib/codec/statePieces.ts'
const earlier = await importReleased<typeof current>(PIECES)

const runs = { numRuns: runsOf(Number(process.env['CODEC_RUNS'] ?? 60)), endOnFailure: true }

const written = ({ encodePiece }: typeof current, piece: unknown): string[] =>
  Array.from(encodePiece(piece), (bytes) => Buffer.from(bytes).toString('base64'))

const readBy = ({ PieceDecoder }: typeof current, parts: readonly string[]): unknown => {
  const decoder = new PieceDecoder()
  return parts.flatMap((part) => decoder.decode(new Uint8Array(Buffer.from(part, 'base64'))))[0]
}

const many = <T>(length: number, make: (n: number) => T): T[] =>
  Array.from({ length }, (_, n) => make(n))

const rowOf = (n: number) => ({
  user: `user-${n % 100}`,
  title: `order number ${n}`,
  at: 1.7e12 + n,
  tags: ['a', 'b'],
})

const withKeys = <T>(length: number, make: (n: number) => T): [string, T][] =>
  many(length, (n) => [`k${n}`, make(n)])

// This comes first, because thousands of random keys leave V8 without room for the shapes of later objects.
describe('the memory for a snapshot', () => {
  const sizeOf = ({ selfSize, children }: HeapProfiler.SamplingHeapProfileNode): number =>
    children.reduce((sum, child) => sum + sizeOf(child), selfSize)

  it('of a table is at most 8 bytes of garbage for each byte', async () => {
    const table = Table.from(withKeys(20_000, rowOf))
    const session = new Session()
    session.connect()
    const all = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true }
    await session.post('HeapProfiler.startSampling', { samplingInterval: 2048, ...all })
    let bytes = 0
    for (const part of current.encodePiece(table)) bytes += part.length
    const { profile } = await session.post('HeapProfiler.stopSampling')
    session.disconnect()
    expect(sizeOf(profile.head) / bytes).toBeLessThan(8)
  })

  const ROWS = 12_000
  const tags = ['shared']

  it.each<[string, () => unknown]>([
    ['a map', () => new Map(withKeys(ROWS, rowOf))],
    ['a map with dates', () => new Map(withKeys(ROWS, (n) => ({ n, at: new Date(n) })))],
    ['an object', () => Object.fromEntries(withKeys(ROWS, rowOf))],
    ['an object with repeats', () => Object.fromEntries(withKeys(ROWS, (n) => [{ n }, tags]))],
  ])('of %s in one piece is at most 60 bytes of live heap for each object', (_, make) => {
    const used = (): number => (collectGarbage(), process.memoryUsage().heapUsed)
    let most = 0
    const measuresAtTheEnd = { get: () => (most = Math.max(most, used())) }
    const state = [make(), Object.defineProperty([0], 0, measuresAtTheEnd)]
    const before = used()
    current.encodePiece(state).next()
    expect(most).toBeGreaterThan(0)
    expect((most - before) / (2 * ROWS)).toBeLessThan(60)
  })
})

class Items extends Array<unknown> {}
class Pairs extends Map<unknown, unknown> {}

/** Each puts two values into a state in another way. */
const containers: Record<string, (a: unknown, b: unknown) => unknown> = {
  list: (a, b) => [1, a, b],
  repeats: (a, b) => ({
    a,
    list: [b, a],
    map: new Map([
      [0, 0],
      [a, b],
    ]),
    b,
  }),
  'repeats in parts': (a, b) => [a, new Set([b, [a]]), b, 'x'.repeat(9000), a],
  cycle: (a, b) => {
    const list: unknown[] = [a]
    return list.push({ list, b }) && list
  },
  getters: (a, b) =>
    Object.defineProperty([0, 0], 1, {
      get: () => ({
        get fresh() {
          return [a]
        },
        b,
      }),
    }),
  subclasses: (a, b) => [Items.of(a, b), new Pairs([[a, b]])],
  'another realm': runInNewContext('(a, b) => ({ a, list: [b], map: new Map([[a, b]]) })') as never,
  'names of methods': (a, b) => [{ hasOwnProperty: () => false, a }, { toJSON: b }],
  'hidden class': (a, b) =>
    [{ a }, [b]].map((it) => Object.defineProperty(it, 'constructor', { value: Map })),
  'no prototype': (a, b) => [Object.assign(Object.create(null) as object, { a }), b, a],
  'odd leaves': (a, b) => [{ a, zero: -0, call: () => 1 }, [b, -0, 1n], new Map([[1, '\ud83d']])],
  deep: (a, b) => [b, many(62, String).reduce<unknown>((inner) => [inner], [a, b])],
}

describe('the bytes of a snapshot are those of 0.9', () => {
  const value = fc.oneof(anything, plain, fc.jsonValue({ maxDepth: 3 }))

  it('for any values in any container', () => {
    fc.assert(
      fc.property(value, value, (a, b) => {
        for (const [name, make] of Object.entries(containers)) {
          const state = make(a, b)
          expect(written(current, state).join() === written(earlier, state).join(), name).toBe(true)
        }
      }),
      runs,
    )
  })

  const shared = { since: new Date(0) }
  const dated = (n: number) => ({ n, at: new Date(n), shared: n % 1000 === 999 ? shared : null })

  it.each<[string, () => unknown]>([
    ['a table', () => Table.from(withKeys(2000, rowOf))],
    ['a table with dates', () => ({ rows: Table.from(withKeys(2000, dated)) })],
    ['a table of maps', () => Table.from(withKeys(900, (n) => [new Map([[n, new Set([n])]])]))],
    ['a map that needs many copies', () => new Map(withKeys(9000, dated))],
    ['a long list with one date', () => [...many(9000, Number), shared.since, shared.since]],
    ['an object with many fields', () => Object.fromEntries(withKeys(2000, dated))],
    ['64 shapes and a repeat', () => [many(200, (n) => ({ [`f${n % 63}`]: n })), shared, shared]],
  ])('for %s', (_, make) => {
    const state = make()
    expect(written(current, state).join() === written(earlier, state).join()).toBe(true)
  })
})

it.each(['this release', '0.7'] as const)(
  'a state with over 64 shapes and an object in two places returns from %s',
  async (release) => {
    const shapes = many(200, (n) => ({ [`field${n % 70}`]: n }))
    const state = [...shapes, shapes[70]]
    const write = async ({ load }: Old) => written(await load(PIECES), state)
    const parts =
      release === '0.7' ? (await frozen(release, 'shapes', write)).value : written(current, state)
    const restored = readBy(current, parts) as unknown[]
    expect(restored).toEqual(state)
    expect(restored[200]).toBe(restored[70])
    expect(structuredCodec().decode(Buffer.from(parts[0]!, 'base64'))).toEqual(state)
  },
)

it.each([
  ['a field', (get: () => unknown) => Object.defineProperty({}, 0, { get, enumerable: true })],
  ['an item', (get: () => unknown) => Object.defineProperty([0], 0, { get })],
])('a getter of %s is asked once, and may use an encoder', (_, make) => {
  let calls = 0
  const state = make(() => (msgpack().encode([new Set()]), calls++ === 0 ? 1 : Symbol('later')))
  expect(structuredCodec().decode(structuredCodec().encode(state))).toHaveProperty('0', 1)
})
