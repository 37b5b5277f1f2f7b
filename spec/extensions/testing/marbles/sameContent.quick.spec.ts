// @module-tag search
import { isDeepStrictEqual } from 'node:util'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { isSameContent } from '../../../../extensions/testing/marbles/sameContent.ts'

class Point {
  constructor(readonly x: number) {}
}

const cycle = (name: string): object => {
  const value = { name, self: {} }
  return Object.assign(value, { self: value })
}

const KEY = Symbol('key')

/** Each call makes new objects. */
const samples = (): unknown[] => [
  ...[undefined, null, 0, -0, NaN, 2, '2', 2n, true, Object(2) as object, Object(3) as object],
  ...[{}, { a: undefined }, { b: undefined }, { a: null }, { [KEY]: 1 }, { [KEY]: 2 }],
  ...[
    { a: 1, b: { c: 2, d: 3 } },
    { b: { d: 3, c: 2 }, a: 1 },
    { x: 1 },
    new Point(1),
    new Point(2),
  ],
  ...[[], [undefined], new Array(1), [1, 2], [2, 1]],
  ...[new Set([1, 2]), new Set([2, 1]), new Set([{}, {}, []]), new Set([{}, [], []])],
  ...[
    { a: 1, b: 2 },
    { b: 2, a: 1 },
    { a: 2, b: 1 },
  ].map((it) => new Map(Object.entries(it))),
  ...[new Date(0), new Date(1), /a/, /a/g, new URL('a:b'), new URL('a:c')],
  ...[Uint8Array.of(1), Uint8Array.of(2, 1).subarray(1), Uint8Array.of(2), Int8Array.of(1)],
  ...[Buffer.of(1), Uint8Array.of(1).buffer, Uint8Array.of(2).buffer],
  ...[new Error('a'), new Error('b'), new TypeError('a'), cycle('a'), cycle('b')],
]

it('isSameContent agrees with Node.js on each pair of samples', () => {
  const pairs = samples().flatMap((a) => samples().map((b) => [a, b] as const))
  expect(pairs.filter(([a, b]) => isSameContent(a, b) !== isDeepStrictEqual(a, b))).toEqual([])
})

it('isSameContent finds a generated value equal to its clone', () => {
  const values = fc.anything({ withMap: true, withSet: true, withDate: true, withTypedArray: true })
  fc.assert(fc.property(values, (value) => isSameContent(value, structuredClone(value))))
})

it('isSameContent takes values of another realm for what they are there', () => {
  const foreign: unknown = runInNewContext('({ b: new Set([new Date(1)]), a: [1] })')
  expect(isSameContent(foreign, { a: [1], b: new Set([new Date(1)]) })).toBe(true)
})

it('isSameContent tells apart objects whose content it cannot read', () => {
  expect(isSameContent(Promise.resolve(1), Promise.resolve(2))).toBe(false)
})
