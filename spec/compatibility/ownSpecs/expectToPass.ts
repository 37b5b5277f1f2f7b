import { expect } from 'vitest'
import { LAST_RELEASE } from '../../../tools/rig/released.ts'
import { ACCEPTED, type Accepted } from './accepted.ts'
import { runOwnSpecs, type Failure } from './run.ts'

const covers = ({ file, tests }: Accepted, failure: Failure): boolean =>
  file === failure.file &&
  ('matching' in tests ? tests.matching.test(failure.test) : tests.includes(failure.test))

/** Expects that exactly the accepted tests in these files of the last release fail. */
export async function expectToPass(files: readonly string[]): Promise<void> {
  const accepted = (ACCEPTED[LAST_RELEASE] ?? []).filter(({ file }) => files.includes(file))
  const run = await runOwnSpecs(LAST_RELEASE, files)
  expect(run.failures.filter((failure) => !accepted.some((it) => covers(it, failure)))).toEqual([])
  for (const it of accepted) {
    const titles = run.failures.filter((failure) => covers(it, failure)).map(({ test }) => test)
    if ('matching' in it.tests) expect(titles, it.reason).toHaveLength(it.tests.count)
    else expect(new Set(titles), it.reason).toEqual(new Set(it.tests))
  }
  expect(run.files).toBe(files.length)
  expect(run.passed).toBeGreaterThan(0)
}
