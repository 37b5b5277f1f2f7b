import { runInNewContext } from 'node:vm'
import { build } from 'esbuild'
import fc from 'fast-check'
import type * as Msgpackr from 'msgpackr'
import { describe, expect, it } from 'vitest'
import * as codecs from '../../../lib/codec.ts'
import { anything } from './values.ts'

const { outputFiles } = await build({
  stdin: {
    contents: `export * from './lib/codec.ts'; export { default as library } from 'msgpackr/index-no-eval'`,
    resolveDir: '.',
  },
  bundle: true,
  write: false,
  globalName: 'bundle',
})

/** Loads the codec and its msgpackr in a realm of their own, so that no other spec sees their extensions. */
const load = (globals: object) =>
  runInNewContext(
    `${outputFiles[0]!.text}; ({ ...bundle, classes: [Object, Date, Set, Uint8Array] })`,
    { TextEncoder, TextDecoder, ...globals },
  ) as typeof codecs & { library: typeof Msgpackr; classes: ObjectConstructor[] }

const values = [...fc.sample(anything, { numRuns: 60, seed: 4 }), { constructor: 1 }]

describe.each(['msgpack', 'structuredCodec'] as const)('%s', (name) => {
  const codec: codecs.Codec<unknown> = codecs[name]()

  it.each([
    ['Node.js', { Buffer }],
    ['a browser', {}],
  ])(
    "the application's extensions of msgpackr change nothing, with the globals of %s",
    (_, globals) => {
      const { library, classes, ...loaded } = load(globals)
      for (let type = 0; type < 256; type++) library.addExtension({ type, unpack: () => 'theirs' })
      for (const Class of classes)
        library.addExtension({ Class, type: 1, write: () => 0, read: () => 'theirs' })
      const beside: codecs.Codec<unknown> = loaded[name]()
      for (const value of values) {
        const bytes = codec.encode([value, value])
        const decoded = beside.decode(bytes)
        expect(String(codec.encode(decoded))).toBe(String(bytes))
        expect(String(beside.encode(decoded))).toBe(String(bytes))
      }
    },
  )

  it('the memory of encoded bytes holds nothing that was in the memory of msgpackr', () => {
    const { library, ...loaded } = load({ Buffer })
    new library.Packr().useBuffer(Buffer.alloc(64 * 1024, 'secret'))
    const theirs = library.pack('theirs')
    for (const value of values) {
      const bytes = loaded[name]().encode(value)
      expect(String(bytes)).toBe(String(codec.encode(value)))
      expect(Buffer.from(bytes.buffer).includes('secret')).toBe(false)
    }
    expect(library.unpack(theirs)).toBe('theirs')
  })

  it('encoded bytes stay as they are while later values are encoded, also very large ones', () => {
    const texts = ['a', 'b'.repeat(3_000_000), 'é'.repeat(100), 'c'.repeat(20_000)]
    expect(texts.map((text) => codec.encode(text)).map((bytes) => codec.decode(bytes))).toEqual(
      texts,
    )
  })

  it.each([
    ['whole', 0],
    ['part by part', new Set()],
  ])('a getter that changes its answer is packed with one of them, or refused: %s', (_, other) => {
    for (const later of [-0, 2n ** 70n, new Map([[{}, 1]]), '\ud83d', Symbol('later')]) {
      let calls = 0
      const value = {
        get changing() {
          codec.encode([{ inner: 1 }, new Set()])
          return calls++ === 0 ? 1 : later
        },
        other,
      }
      let bytes: Uint8Array
      try {
        bytes = codec.encode(value)
      } catch (error) {
        expect(error).toBeInstanceOf(codecs.NotReplicable)
        continue
      }
      expect([1, later].map((changing) => ({ changing, other }))).toContainEqual(
        codec.decode(bytes),
      )
    }
  })
})

it('a state can hold an object with `toJSON` and its result, each in several places', () => {
  const result = { a: 1 }
  const wrapper: unknown = Object.create({ toJSON: () => result })
  const state = codecs.structuredCodec()
  expect(state.decode(state.encode([wrapper, wrapper, result]))).toEqual([result, result, result])
})
