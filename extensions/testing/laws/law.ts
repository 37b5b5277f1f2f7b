import { ConfigError } from '../../../lib/protocol/errors.ts'
import { Prng } from '../prng.ts'

/** `it` or `test` of vitest or of `node:test`. */
export type TestFunction = (
  title: string,
  options: { timeout: number },
  body: () => Promise<void>,
) => unknown

/** `it` or `test` of jest. It takes the timeout last, and `failing` tells it from the others. */
export interface JestTestFunction {
  readonly failing: (title: string, body: () => Promise<void>, timeout: number) => unknown
}

/** Adds one law as a test. */
export type Law = (title: string, check: () => unknown) => void

/** Milliseconds. Some laws wait for a disk thousands of times. */
const TIMEOUT = 60_000

/** `cleanUp` runs after each law, also after one that fails. */
export function lawsOf(test: TestFunction | JestTestFunction, cleanUp?: () => unknown): Law {
  if (typeof test !== 'function') {
    throw new ConfigError('the first argument', test, '`it` of vitest, jest or node:test')
  }
  return (title, check) => {
    const body = async () => {
      try {
        await check()
      } finally {
        await cleanUp?.()
      }
    }
    if (isJest(test)) test(title, body, TIMEOUT)
    else test(title, { timeout: TIMEOUT }, body)
  }
}

const isJest = (test: object): test is JestTestFunction['failing'] => 'failing' in test

/** Checks a property with the seeds 1 to `count`, so that a failure repeats in every run. */
export async function forSeeds(
  count: number,
  check: (random: Prng) => Promise<void>,
): Promise<void> {
  for (let seed = 1; seed <= count; seed++) await check(new Prng(seed, 'laws'))
}
