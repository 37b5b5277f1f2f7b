import { it, type TestOptions } from 'vitest'
import type { TestFunction } from '../../extensions/testing/laws/law.ts'

/** The options of a test that `npm run test:slow` leaves to `npm run test:long`. */
export const LONG = { tags: ['long'] } satisfies TestOptions

/** The options of a test that only `npm run test:release` runs. */
export const RELEASE = { tags: ['release'] } satisfies TestOptions

export const longUnless = (isInSample: boolean): TestOptions => (isInSample ? {} : LONG)

export const releaseUnless = (isInSample: boolean): TestOptions => (isInSample ? {} : RELEASE)

/** Like `it.for`. The first of every `stride` cases is in the sample, and the others are in the long tier. */
export const itSampled =
  <T>(cases: readonly T[], stride: number) =>
  (title: string, check: (one: T) => void | Promise<void>): void =>
    cases.forEach((one, i) => it.for([one])(title, longUnless(i % stride === 0), () => check(one)))

/** `it` for a further variant of a storage. The laws that try many random cases are in the long tier. */
export const itOfVariant: TestFunction = (title, options, check) =>
  it(title, { ...options, ...longUnless(!/as a plain array|of any length/.test(title)) }, check)
