// @module-tag search
// Every diagram that a failure prints can be pasted, and then passes, or asks for a letter in place of its `?`.
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { asyncScheduler, interval, map, noop, Observable, of, throwError } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { expectLeader, expectStream } from 'rxraft/testing'
import { expect, it } from 'vitest'
import { marbles } from '../../../operators/support.ts'

const gap = fc.constantFrom(0, 0, 0.5, 1, 1, 1, 2, 3, 23, 30, 2_000)

const streamsOf = <T>(...values: T[]) =>
  fc.record({
    events: fc.array(fc.tuple(gap, fc.constantFrom(...values)), { maxLength: 60, size: 'max' }),
    last: gap,
    end: fc.constantFrom('complete', 'error', 'never'),
  })

const played = <T>({ events, last, end }: { events: [number, T][]; last: number; end: string }) =>
  new Observable<T>((subscriber) => {
    let at = 0
    for (const [after, value] of events)
      asyncScheduler.schedule(() => subscriber.next(value), (at += after))
    if (end === 'complete') asyncScheduler.schedule(() => subscriber.complete(), at + last)
    if (end === 'error') asyncScheduler.schedule(() => subscriber.error('lost'), at + last)
  })

function paste(guess: string, test: (diagram: string) => void): void {
  try {
    marbles(() => test(guess))
  } catch (error) {
    const [, literal] = /but was +('.*')/.exec(String(error)) ?? expect.fail(String(error))
    const pasted = () => marbles(() => test(runInNewContext(literal!) as string))
    if (literal!.includes('?')) expect(pasted).toThrow('a letter in place of each ?')
    else pasted()
  }
}

const GUESSES = ['', '-', '1s -', '--a', 'a-b 40ms |', '5ms #']

it('each diagram that expectStream prints passes', () => {
  const values = { x: expect.objectContaining({ id: 1 }) as unknown, long: 2, '-': 3 }
  const streams = fc.oneof(
    streamsOf<unknown>(..."ab?-|#() '\\\n😀", 'word', 2, 3, { id: 1, more: 1 }, undefined),
    streamsOf<unknown>(...'ab', { id: 1, more: 1 }),
    streamsOf<unknown>(...'55ms.@'),
  )
  fc.assert(
    fc.property(streams, fc.constantFrom(...GUESSES, '(ab) x@1ms -(xx)'), (stream, guess) =>
      paste(guess, (diagram) => expectStream(played(stream)).toBe(diagram, values)),
    ),
  )
})

it('each diagram that expectLeader prints passes', () => {
  const ids = ['a', 'b', '5', 's', 'server-1']
  fc.assert(
    fc.property(
      fc.oneof(streamsOf(...ids, undefined), streamsOf(...'ab5s', undefined)),
      fc.constantFrom(...GUESSES),
      (stream, guess) =>
        paste(guess, (diagram) =>
          expectLeader({ ids, leader$: () => played(stream) }, 'a').toBe(diagram),
        ),
    ),
  )
})

it('a marble with its own time passes only at that time', () => {
  const events: [number, string][] = [
    [0, 'b'],
    [0, 'c'],
    [1, 'a'],
    [4, 'd'],
  ]
  const test = (diagram: string) => () =>
    marbles(() => expectStream(played({ events, last: 0, end: 'never' })).toBe(diagram))
  test('(bc) a@1ms -d')()
  expect(test('(bc) a@2ms -d')).toThrow("but was   '(bc) a@1ms -d'")
})

it('a wrong diagram fails although its stream has no end', () => {
  const endless$ = interval(1).pipe(map(() => 'a'))
  expect(() => marbles(() => expectStream(endless$).toBe('-b'))).toThrow('at 1 ms: a in place of b')
})

it("expectStream compares values and errors with the scheduler's assertion", () => {
  const x = expect.objectContaining({ id: 1 }) as unknown
  const test = (id: number, diagram: string) => () =>
    expectStream(of({ id, term: 2 })).toBe(diagram, { x })
  marbles(test(1, 'x'))
  expect(() => marbles(test(2, 'x'))).toThrow("but was   '?'")
  expect(() => marbles(test(1, '-'))).toThrow("but was   'x'")
  expect(() => new TestScheduler(noop).run(test(2, 'x'))).toThrow("but was   '?'")
  const failing = (id: number) => () =>
    expectStream(throwError(() => Object.assign(new Error('lost'), { id }))).toBe('#', {}, x)
  marbles(failing(1))
  expect(() => marbles(failing(2))).toThrow('the error of the stream')
})

it('a failure does not reach the next test on the same scheduler', () => {
  const scheduler = new TestScheduler(noop)
  expect(() => scheduler.run(() => expectStream(of('a')).toBe('b'))).toThrow('the stream')
  scheduler.run(() => expectStream(of('a')).toBe('a'))
  expect(() => scheduler.run(() => expectStream(of('c')).toBe('b'))).toThrow("'c'")
})

it('an expectation that begins in a timer fails too', () => {
  const late = () => asyncScheduler.schedule(() => expectStream(of('a')).toBe('b'), 5)
  expect(() => marbles(late)).toThrow("but was   'a'")
})

it('a failure that prints a ? shows the value, and passes once that has a letter', () => {
  const stream =
    (value: unknown, diagram: string, values = {}) =>
    () =>
      marbles(() => expectStream(of(value)).toBe(diagram, values))
  expect(stream(5, '-')).toThrow('? is     the number 5')
  stream(5, 'x', { x: 5 })()
  expect(stream(6, 'x', { x: 5 })).toThrow('the number 6')
  expect(stream('a', '-')).toThrow(/\^$/)
  const servers = { ids: ['its-id'], leader$: () => of('its-id') }
  expect(() => marbles(() => expectLeader(servers).toBe('-'))).toThrow("but was   '?'")
  marbles(() => expectLeader(servers).toBe('x', { x: 'its-id' }))
})
