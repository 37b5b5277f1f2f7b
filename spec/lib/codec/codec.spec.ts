// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { message, msgpack, structuredCodec, type Codec } from '../../../lib/codec.ts'
import { releasedCommands, releasedStates } from './released.ts'
import { anything, plain } from './values.ts'

const codecs: readonly (readonly [string, Codec<unknown>])[] = [
  ['commands', msgpack()],
  ['messages', message('result')],
  ['states', structuredCodec()],
]
const runs = { numRuns: 100, endOnFailure: true }

/** `encode` lends its memory out for good, and what it gives must not be more than the value. */
const sent = (codec: Codec<unknown>, value: unknown): unknown =>
  codec.decode(new Uint8Array(codec.encode(value)))

describe.each(codecs)('the codec of %s', (_, codec) => {
  it('the codec returns an equal value for everything that structuredClone copies', () => {
    fc.assert(
      fc.property(anything, (value) => {
        expect(sent(codec, value)).toStrictEqual(structuredClone(value))
      }),
      runs,
    )
  })

  it('names with the same hash stay apart, in a value that msgpackr cannot unpack whole', () => {
    const value = [{ Aa: 1, BB: undefined, '': 2, é: 3 }, { BB: 4 }, { Aa: Uint8Array.of(5) }]
    expect(sent(codec, value)).toStrictEqual(value)
  })
})

describe('a cluster with some servers of the first release', () => {
  it.each([
    ['commands', msgpack<unknown>(), releasedCommands()],
    ['messages', message<unknown>('result'), releasedCommands()],
    ['states', structuredCodec(), releasedStates()],
  ])(
    'every version reads plain %s alike, no matter which version wrote them',
    (_, now, released) => {
      fc.assert(
        fc.property(plain, (value) => {
          for (const write of [now, released]) {
            const bytes = new Uint8Array(write.encode(value))
            const found = now.decode(bytes)
            expect(found).toStrictEqual(value)
            expect(released.decode(bytes)).toStrictEqual(found)
          }
        }),
        runs,
      )
    },
  )
})

describe('data of the first release', () => {
  const scalar = fc.oneof(
    fc.integer(),
    fc.string(),
    fc.boolean(),
    fc.constantFrom(null, undefined, 7n),
  )
  const map = fc.array(fc.tuple(scalar, anything), { maxLength: 4 }).map((all) => new Map(all))

  it('a command in the log of the first release keeps the value that it had there', () => {
    const released = releasedCommands()
    fc.assert(
      fc.property(fc.oneof(map, anything), (value) => {
        const bytes = ifEncoded(released, value)
        fc.pre(bytes !== undefined)
        const found = ifDecoded(msgpack(), bytes)
        expect(found).toEqual(ifDecoded(released, bytes))
      }),
      runs,
    )
  })

  it('a state in a snapshot of the first release keeps the value that it had there', () => {
    const released = releasedStates()
    fc.assert(
      fc.property(anything, anything, (value, other) => {
        const bytes = new Uint8Array(released.encode([value, other, value, other]))
        expect(structuredCodec().decode(bytes)).toEqual(released.decode(bytes))
      }),
      runs,
    )
  })
})

const ifEncoded = (codec: Codec<unknown>, value: unknown): Uint8Array | undefined =>
  ifPossible(() => new Uint8Array(codec.encode(value)))

const ifDecoded = (codec: Codec<unknown>, bytes: Uint8Array): unknown =>
  ifPossible(() => [codec.decode(bytes)])

function ifPossible<T>(run: () => T): T | undefined {
  try {
    return run()
  } catch {
    return undefined
  }
}
