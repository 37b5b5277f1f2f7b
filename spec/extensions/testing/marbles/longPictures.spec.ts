import { interval, map, take } from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { expectLeader, expectStream } from 'rxraft/testing'
import { expect, it } from 'vitest'

const run = (picture: (helpers: RunHelpers) => void): void =>
  new TestScheduler(() => undefined).run(picture)

/** No string can hold a character for each millisecond of a year. */
const YEAR = '525600m'

const checks = {
  expectStream: ({ cold }: RunHelpers, actual: string) => expectStream(cold(actual)),
  expectLeader: ({ cold }: RunHelpers, actual: string) =>
    expectLeader({ ids: ['a', 'b'], leader$: () => cold(actual) }, 'a'),
}

it.each(Object.entries(checks))('%s passes for a quiet year', (_, check) => {
  run((helpers) => check(helpers, `a ${YEAR} b|`).toBe(`a ${YEAR} b|`))
})

it.each(Object.entries(checks))('%s prints a quiet year as a time', (_, check) => {
  expect(() => run((helpers) => check(helpers, `a ${YEAR} -b`).toBe(`a ${YEAR} b-`))).toThrow(
    "  expected  'a 31536000000ms b-'\n  but was   'a 31536000000ms -b'",
  )
})

it.each(Object.entries(checks))('%s reads an hour that is drawn with dashes', (_, check) => {
  run((helpers) => check(helpers, '60m a').toBe(`${'-'.repeat(3_600_000)}a`))
})

it.each([1, 1000])('expectStream fails briefly for many wrong values, %i ms apart', (period) => {
  const busy$ = interval(period).pipe(
    take(20_000),
    map((i) => ({ i, text: 'long'.repeat(100) })),
  )
  expect(() => run(() => expectStream(busy$).toBe(`${YEAR} x`))).toThrow(/^the stream:[^]{1,2000}$/)
})
