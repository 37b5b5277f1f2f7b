// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import * as current from '../../../lib/codec.ts'
import { importReleased } from '../../../tools/rig/released.ts'
import { anything, plain } from './values.ts'
import { runsOf } from '../../support/searches.ts'
import { frozen } from '../../support/frozen.ts'

const earlier = await importReleased<typeof current>('lib/codec.ts')

const runs = { numRuns: runsOf(Number(process.env['CODEC_RUNS'] ?? 60)), endOnFailure: true }
const value = fc.oneof(anything, plain, fc.jsonValue({ maxDepth: 4 }))

const shapes = Array.from({ length: 200 }, (_, i) => ({ [`field${i % 70}`]: i }))
const edges = [
  shapes,
  [new Set(), shapes],
  [{ __keys__: 1 }, {}],
  [{ constructor: 1 }, { hasOwnProperty: 1, toJSON: 2 }],
  ...[63, 64, 65, 66].map((depth) => shapes.slice(0, depth).reduce<object>((a) => ({ a }), {})),
  ...[0, 15, 31, 32, 254, 255, 256, 65_535, 65_536].map((n) => ['é'.repeat(n), new Uint8Array(n)]),
  [0n, -1n, 127n, 128n, -128n, -129n, 2n ** 63n, 63, 64, 127, 128],
]

const HALVES = { 'a\ud83d': ['\ud83d', `\ufeff\ude00😀${'é'.repeat(200)}\ud83d`] }

/** Returns a text that stands for the decoded value. */
function outcomeOf(codec: current.Codec<unknown>, bytes: Uint8Array): string {
  try {
    return hex(earlier.structuredCodec().encode(codec.decode(bytes)))
  } catch {
    return 'undecodable'
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

type Name = 'msgpack' | 'message' | 'structuredCodec'

const codecsOf = (name: Name): Record<'now' | 'old', current.Codec<unknown>> => ({
  now: current[name]('value'),
  old: earlier[name]('value'),
})

function expectSame(name: Name, values: readonly unknown[]): void {
  const { now, old } = codecsOf(name)
  for (const given of values) {
    const bytes = old.encode(given)
    expect(hex(now.encode(given))).toBe(hex(bytes))
    expect(hex(old.encode(now.decode(bytes)))).toBe(hex(bytes))
  }
}

it.each<Name>(['msgpack', 'message', 'structuredCodec'])(
  'version 0.9 writes the same bytes, and they are read as the same value: %s',
  (name) => {
    expectSame(name, edges)
    fc.assert(
      fc.property(value, value, (a, b) => expectSame(name, [a, [a, b, b, a]])),
      runs,
    )
  },
)

it('version 0.9 agrees on states whose objects contain each other', () => {
  const links = fc.array(fc.tuple(fc.nat(7), fc.nat(7)), { maxLength: 20, size: 'max' })
  fc.assert(
    fc.property(links, (all) => expectSame('structuredCodec', [graphOf(all)])),
    runs,
  )
})

it.each<Name>(['message', 'structuredCodec'])(
  'half of a surrogate pair goes to version 0.9 and comes from it: %s',
  (name) => {
    const { now, old } = codecsOf(name)
    const given = HALVES
    expect(old.decode(now.encode(given))).toStrictEqual(given)
    expect(now.decode(old.encode(given))).toStrictEqual(given)
  },
)

it('version 0.9 reads a damaged command alike, or both refuse it', () => {
  const { now, old } = codecsOf('msgpack')
  const damages = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 20 })
  fc.assert(
    fc.property(value, damages, (given, all) => {
      const intact = old.encode(given)
      for (const [at, byte] of all) {
        const bytes = intact.with(at % intact.length, byte)
        expect(outcomeOf(now, bytes)).toBe(outcomeOf(old, bytes))
      }
    }),
    runs,
  )
})

describe.each<Name>(['msgpack', 'message', 'structuredCodec'])('with %s', (name) => {
  const now = current[name]('value')
  const bytesOf = (text: string) => Buffer.from(text, 'hex')

  /** Has the bytes of the edges first, and those of `HALVES` last. */
  const frozenValues = () =>
    frozen('0.2', `values-${name}`, async ({ load }) => {
      const old = (await load<typeof current>('operators/codec.ts'))[name]('value')
      const links = fc.array(fc.tuple(fc.nat(7), fc.nat(7)), { maxLength: 20, size: 'max' })
      const values = [
        ...edges,
        ...fc
          .sample(fc.tuple(value, value), 300)
          .flatMap(([a, b]) => [a, [a, b, b, a]])
          .filter((it) => old.encode(it).length < 200),
        ...(name === 'structuredCodec' ? fc.sample(links, 60).map(graphOf) : []),
        ...(name === 'msgpack' ? [] : [HALVES]),
      ]
      const written = values.map((it) => hex(old.encode(it)))
      const damaged = written.slice(edges.length).map((text, i) => {
        const intact = Uint8Array.from(bytesOf(text))
        const bytes = intact.with((7 * i) % intact.length, (37 * i) % 256)
        return [hex(bytes), outcomeOf(old, bytes)] as const
      })
      return { written, damaged: name === 'msgpack' ? damaged : [] }
    })

  it('what version 0.2 has written is read as the same value, or refused alike', async () => {
    const { written, damaged } = (await frozenValues()).value
    expect(edges.map((it) => hex(now.encode(it)))).toEqual(written.slice(0, edges.length))
    if (name !== 'msgpack') expect(now.decode(bytesOf(written.pop()!))).toStrictEqual(HALVES)
    for (const text of written) expect(hex(now.encode(now.decode(bytesOf(text))))).toBe(text)
    for (const [text, outcome] of damaged) expect(outcomeOf(now, bytesOf(text))).toBe(outcome)
  })
})

function graphOf(links: readonly (readonly [number, number])[]): unknown {
  const nodes: object[] = [{}, [], new Map(), new Set(), {}, [], new Map(), new Error('e')]
  for (const [from, to] of links) {
    const [node, other] = [nodes[from]!, nodes[to]]
    if (Array.isArray(node)) node.push(other)
    else if (node instanceof Map) node.set(other, other)
    else if (node instanceof Set) node.add(other)
    else Object.assign(node, { [node instanceof Error ? 'cause' : `to${to}`]: other })
  }
  return nodes.slice(0, 3)
}
