// @module-tag search
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { PADDING, ROW_END, sumOfRows } from '../../../adapters/machine/sqlite/hashes/rowSum.ts'

const row = fc.string({ unit: fc.constantFrom('a', '\0', '\x1f', ROW_END, 'ä', '😀') })

it.each(['utf8', 'utf16le'] as const)(
  'the sum of rows in %s does not depend on where a read ends',
  (encoding) => {
    const sumOf = (rows: readonly string[]) =>
      sumOfRows(Buffer.from(rows.map((text) => text + ROW_END).join('') + PADDING, encoding))
    const property = fc.property(fc.array(row), fc.array(row), (some, others) => {
      expect(sumOf([...some, ...others])).toBe((sumOf(others) + sumOf(some)) | 0)
    })
    fc.assert(property)
  },
)

it('the sum of rows differs for each other byte', () => {
  const texts = ['x', 'y'].flatMap((letter) =>
    Array.from({ length: 9 }, (_, at) => `${'-'.repeat(at)}${letter}`.padEnd(9, '-')),
  )
  const sums = texts.map((text) => sumOfRows(Buffer.from(text + ROW_END + PADDING)))
  expect(new Set(sums).size).toBe(texts.length)
})
