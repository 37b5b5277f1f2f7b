import { ConfigError } from '../../lib/errors.ts'
import { Prng } from '../simulation/profile/prng.ts'

/** `it` or `test` of vitest or of `node:test`. */
export type TestFunction = (
  title: string,
  options: { timeout: number },
  body: () => Promise<void>,
) => unknown

/** Adds one law as a test. */
export type Law = (title: string, check: () => unknown) => void

/** Milliseconds. Some laws wait for a disk thousands of times. */
const TIMEOUT = 60_000

/** `cleanUp` runs after each law, also after one that fails. */
export function lawsOf(test: TestFunction, cleanUp?: () => unknown): Law {
  if (typeof test !== 'function') {
    throw new ConfigError('the first argument', test, '`it` of vitest or of node:test')
  }
  return (title, check) =>
    void test(title, { timeout: TIMEOUT }, async () => {
      try {
        await check()
      } finally {
        await cleanUp?.()
      }
    })
}

/** Checks a property with the seeds 1 to `count`, so that a failure repeats in every run. */
export async function forSeeds(
  count: number,
  check: (random: Prng) => Promise<void>,
): Promise<void> {
  for (let seed = 1; seed <= count; seed++) await check(new Prng(seed, 'laws'))
}
