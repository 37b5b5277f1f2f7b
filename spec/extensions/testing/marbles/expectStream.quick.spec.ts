import { concat, NEVER, of, throwError } from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { describe, expect, it } from 'vitest'
import { expectStream } from '../../../../extensions/testing/marbles/expectStream.ts'

/** Runs a diagram; its own expectation is the only one. */
const run = (picture: (helpers: RunHelpers) => void): void =>
  new TestScheduler(() => undefined).run(picture)

class Count {
  readonly count = 5
}

const five = { x: { count: 5 } }

describe('expectStream', () => {
  it.each([
    ['values that stand for themselves', '--a--b--', '--a--b--'],
    ['the end, which may be left out', '--a--|', '--a---'],
    ['several at once', '--(ab)--c', '--(ab)--c'],
    ['an error', '--a--#', '--a--#'],
    ['long times', '200ms a 200ms b|', '200ms a 200ms b|'],
  ])('expectStream passes for %s', (_, stream, picture) => {
    run(({ hot }) => expectStream(hot(stream)).toBe(picture))
  })

  it.each([
    ['another value', '--a--|', '--b--|'],
    ['another time', '--a--|', '---a-|'],
    ['no end', '--a---', '--a--|'],
    ['an error instead of the end', '--a--#', '--a--|'],
    ['one value too many', '--(aa)|', '--a---|'],
    ['a value after the picture', '--a------b|', '--a--'],
  ])('expectStream fails for %s', (_, stream, picture) => {
    expect(() => run(({ hot }) => expectStream(hot(stream)).toBe(picture))).toThrow('the stream:')
  })

  it("expectStream distinguishes a value within a group's width from a later one", () => {
    expect(() =>
      run(({ hot }) => {
        const early$ = hot('-(ab)---').pipe((source$) => concat(source$, NEVER))
        expectStream(early$).toBe('-(ab)c--')
      }),
    ).toThrow("'-(ab)c'")
  })

  it('expectStream compares the content of values, and prints those without a character', () => {
    run(({ hot }) => expectStream(hot('--x|', { x: { count: 5 } })).toBe('--x|', five))
    const text = ['the stream:', "  expected  '--x|'", "  but was   '--?|'", '               ^']
    expect(() =>
      run(({ hot }) => expectStream(hot('--x|', { x: { count: 6 } })).toBe('--x|', five)),
    ).toThrow([...text, '  ? is     {"count":6}'].join('\n'))
    expect(() =>
      run(() => expectStream(throwError(() => new Error('lost'))).toBe('--x|', five)),
    ).toThrow('# is     lost')
  })

  it('expectStream ignores the order of keys', () => {
    const leader = { id: 'a', term: 1 }
    run(() => expectStream(of([leader])).toBe('x', { x: [{ term: 1, id: 'a' }] }))
  })

  it('expectStream lets several characters stand for equal values', () => {
    const values = { x: { a: 1, b: 2 }, y: { b: 2, a: 1 }, z: { a: 1, b: 2 } }
    run(() => expectStream(of(values.x, values.y, values.z)).toBe('(xyz)', values))
  })

  it.each([
    ['an object of a class for a plain one', new Count(), { count: 5 }],
    ['another function', { run: () => 1 }, { run: () => 2 }],
  ])('expectStream refuses %s', (_, value, x) => {
    expect(() => run(() => expectStream(of(value)).toBe('x', { x }))).toThrow("but was   '?'")
  })

  it('expectStream refuses a pasted question mark, which would pass for any value', () => {
    expect(() => run(() => expectStream(of({ count: 6 })).toBe('?', five))).toThrow(
      'a letter in place of each ?',
    )
  })

  it('the error of expectStream tells the number 2 from the marble 2', () => {
    expect(() => run(() => expectStream(of(2)).toBe('2'))).toThrow(
      '  ? is     the number 2\n  2 is     the string "2"',
    )
    expect(() => run(() => expectStream(of('2')).toBe('2', { 2: 2 }))).toThrow(
      '  ? is     the string "2"\n  2 is     the number 2',
    )
  })

  it.each([
    [2n, '2n'],
    [{ a: undefined, b: [NaN, -0] }, '{"a":undefined,"b":[NaN,-0]}'],
    [new Map([['a', new Set([1])]]), 'Map [["a",Set [1]]]'],
    [new Date(0), 'Date 1970-01-01T00:00:00.000Z'],
    [Uint8Array.of(1, 2), 'Uint8Array [1,2]'],
    [new Count(), 'Count {"count":5}'],
  ])('the error of expectStream prints what JSON would lose of %o', (value, text) => {
    expect(() => run(() => expectStream(of(value)).toBe('x'))).toThrow(`  ? is     ${text}\n`)
  })

  it('expectStream is refused outside run()', () => {
    expect(() => expectStream(of(1))).toThrow('inside testScheduler.run()')
  })
})
