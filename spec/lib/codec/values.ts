import fc from 'fast-check'
import { BINARY } from '../../../lib/codec/format.ts'

/** Texts with everything that UTF-8 knows, some of them long, some with U+FEFF at the start. */
const text = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 12 }),
  fc.string({ unit: 'binary', minLength: 60, maxLength: 90 }),
  fc.string({ maxLength: 300 }).map((text) => `\ufeff${text}`),
)

const number = fc.oneof(
  fc.integer(),
  fc.integer({ min: -40, max: 300 }),
  fc.maxSafeInteger(),
  fc.double(),
)

const date = fc.oneof(
  fc.date(),
  fc.integer({ min: -2000, max: 2000 }).map((ms) => new Date(ms)),
)

/** What 96c7f8b carried as it is, as commands and in snapshots. */
const carried = fc.oneof(
  text,
  number.filter((number) => !Object.is(number, -0)),
  date,
  fc.boolean(),
  fc.constant(null),
  fc.constant(undefined),
  fc.uint8Array({ maxLength: 300 }),
)

const bigint = fc.oneof(fc.bigInt(), fc.bigInt({ min: -(2n ** 200n), max: 2n ** 200n }))

const binary = fc
  .tuple(fc.constantFrom(...BINARY, ArrayBuffer, DataView), fc.uint8Array({ maxLength: 5 }))
  .map(([Kind, { length }]) => {
    const buffer = Uint8Array.from({ length: 8 * length }, (_, i) => 37 * i).buffer
    return Kind === ArrayBuffer ? buffer : new (Kind as typeof DataView)(buffer)
  })

const error = fc
  .tuple(fc.constantFrom(Error, TypeError, RangeError), text)
  .map(([Kind, message]) => new Kind(message))

const regexp = fc.constantFrom(/a+/gi, /^$/u, /[/\n]/s)

/** What else `structuredClone` copies. */
const others = fc.oneof(number, bigint, binary, error, regexp)

const depth = { depthSize: 'small', maxDepth: 4, withCrossShrink: true } as const

/** `leaf` in lists and objects, at any depth. */
const nested = (leaf: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      depth,
      leaf,
      fc.array(tie('value'), { maxLength: 20 }),
      fc.dictionary(
        text.filter((key) => key !== '__proto__'),
        tie('value'),
        { maxKeys: 20, noNullPrototype: true },
      ),
    ),
  })).value

export const plain = nested(carried)

/** Everything that `structuredClone` copies. */
export const anything = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    depth,
    carried,
    others,
    fc.array(tie('value'), { maxLength: 5 }),
    fc.sparseArray(tie('value'), { maxLength: 9, noTrailingHole: false }),
    fc.dictionary(fc.oneof(text, fc.constant('__proto__')), tie('value'), {
      maxKeys: 5,
      noNullPrototype: true,
    }),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 4 }).map((all) => new Map(all)),
    fc.array(tie('value'), { maxLength: 4 }).map((all) => new Set(all)),
  ),
})).value
