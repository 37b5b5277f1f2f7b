import { expect } from 'vitest'
import { LAST_RELEASE } from '../../../tools/rig/released.ts'
import { ACCEPTED } from './accepted.ts'
import { runOwnSpecs } from './run.ts'

const nameOf = ({ file, test }: { file: string; test: string }): string => `${file} > ${test}`

/** Expects that exactly the accepted tests in these files of the last release fail. */
export async function expectToPass(files: readonly string[]): Promise<void> {
  const accepted = (ACCEPTED[LAST_RELEASE] ?? [])
    .filter(({ file }) => files.includes(file))
    .flatMap(({ file, tests }) => tests.map((test) => nameOf({ file, test })))
  const run = await runOwnSpecs(LAST_RELEASE, files)
  expect(run.failures.filter((it) => !accepted.includes(nameOf(it)))).toEqual([])
  expect(new Set(run.failures.map(nameOf))).toEqual(new Set(accepted))
  expect(run.files).toBe(files.length)
  expect(run.passed).toBeGreaterThan(0)
}
