// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  diffMarbles as diffMarks,
  type Marks,
} from '../../../../extensions/testing/marbles/diffMarbles.ts'
import { parseMarbles } from '../../../../extensions/testing/marbles/marbleParser.ts'

const lines = (...text: string[]): string => text.join('\n')

const marksOf = (picture: string): Marks => [...[...picture].entries()]
const diffMarbles = (expected: string, actual: string) =>
  diffMarks(marksOf(expected), marksOf(actual))

describe('diffMarbles', () => {
  it('diffMarbles prints two diagrams one above the other and marks the difference', () => {
    expect(diffMarbles('----a---------b', '----a-----------b')).toBe(
      lines(
        "  expected  '----a---------b--'",
        "  but was   '----a-----------b'",
        '                           ^',
      ),
    )
  })

  it('diffMarbles ignores time at the end', () => {
    expect(diffMarbles('--a--', '--a')).toBeUndefined()
    expect(diffMarbles('', '----')).toBeUndefined()
  })

  it('diffMarbles shortens long quiet periods in both diagrams', () => {
    const quiet = '-'.repeat(30)
    expect(diffMarbles(`${quiet}a${quiet}b`, `${quiet}a${quiet}-b`)).toBe(
      lines(
        "  expected  '30ms a 30ms b-'",
        "  but was   '30ms a 30ms -b'",
        '                         ^',
      ),
    )
  })

  it('diffMarbles prints a busy diagram whole, and names the first difference', () => {
    const busy = 'a-'.repeat(500)
    const text = diffMarbles(`${busy}x${busy}z`, `${busy}y${busy}z`)
    expect(text).toContain(`but was   '${busy}y${busy}z'`)
    expect(text).toContain('the first difference is at 1000 ms: y in place of x')
  })

  it('diffMarbles prints the actual diagram so that it can be copied', () => {
    const mark = fc.record({ gap: fc.nat(60), letter: fc.constantFrom('a', 'b', 'n') })
    const pictures = fc
      .array(mark, { maxLength: 6 })
      .map((all) => all.map(({ gap, letter }) => '-'.repeat(gap) + letter).join(''))
    fc.assert(
      fc.property(pictures, pictures, (expected, actual) => {
        const text = diffMarbles(expected, actual)
        if (text === undefined) {
          expect(actual).toBe(expected)
          return
        }
        const rows = text.split('\n')
        const [one, other] = rows.map((row) => /'(.*)'/.exec(row)?.[1])
        expect(marksIn(one!)).toEqual(marksIn(expected))
        expect(marksIn(other!)).toEqual(marksIn(actual))
        const caret = rows[2]!.indexOf('^')
        expect(rows[0]!.slice(0, caret).slice(11)).toBe(rows[1]!.slice(0, caret).slice(11))
        expect(rows[0]![caret]).not.toBe(rows[1]![caret])
      }),
    )
  })
})

const marksIn = (picture: string) =>
  parseMarbles('it', picture).frames.map(({ at, text }) => [at, text])
