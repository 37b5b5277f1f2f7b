import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { onTestFinished } from 'vitest'
import type { JsonTestResults } from 'vitest/reporters'
import { startNode } from '../../../tools/rig/child.ts'
import { sourcesOf, type Release } from '../../../tools/rig/released.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'
import { PRODUCT } from './imports.ts'
import { forwardMovedValues } from './moved.ts'

export interface Failure {
  readonly file: string
  /** Empty if the file as a whole has failed. */
  readonly test: string
  readonly message: string
}

/** These helpers are no specs of the API: they fake the port of a thread and the heap, as the product sees them. */
const FAKES = ['spec/extensions/thread/inProcess.ts', 'spec/support/pretendedHeap.ts']

/** Returns a checkout of the release, in which the product and its build are those of this tree. */
function overlay(release: Release): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'rxraft-own-specs-')))
  onTestFinished(() => removeDirectory(directory))
  const copy = (root: string, path: string) =>
    cpSync(join(root, path), join(directory, path), { recursive: true })
  const sources = sourcesOf(release)
  for (const path of readdirSync(sources))
    if (![...PRODUCT, 'node_modules'].includes(path) && !/\.(tar|mjs)$/.test(path))
      copy(sources, path)
  for (const path of [...PRODUCT, ...FAKES, 'dist', 'tools/build', 'package.json', 'tsconfig.json'])
    copy('.', path)
  symlinkSync(resolve('node_modules'), join(directory, 'node_modules'), 'junction')
  forwardMovedValues(directory)
  return directory
}

/** Runs spec files of a release against this tree, without their variants of the release tier. */
export async function runOwnSpecs(release: Release, files: readonly string[]) {
  const cwd = overlay(release)
  const report = join(cwd, 'report.json')
  // These specs take still older releases from the history.
  const GIT_DIR = execFileSync('git', ['rev-parse', '--absolute-git-dir']).toString().trim()
  const vitest = startNode(
    [
      ...[resolve('node_modules/vitest/vitest.mjs'), 'run', '--maxWorkers=1'],
      ...['--tagsFilter=not release', '--reporter=json', `--outputFile=${report}`],
      ...['--reporter=minimal', ...files.map((file) => join(cwd, file))],
    ],
    {
      cwd,
      // With `CI`, the release's configuration would write the report elsewhere.
      env: {
        ...process.env,
        CI: undefined,
        SEED: undefined,
        COSTS: undefined,
        GIT_DIR,
        NO_COLOR: '1',
      },
      detached: true,
    },
  )
  onTestFinished(async () => void (await vitest.end()))
  await vitest.exited
  const { testResults, numPassedTests } = JSON.parse(
    readFileSync(report, 'utf8'),
  ) as JsonTestResults
  const failures = testResults.flatMap(({ name, status, message, assertionResults }): Failure[] => {
    const file = relative(cwd, name)
    const failed = assertionResults.filter((test) => test.status === 'failed')
    if (status === 'failed' && failed.length === 0) return [{ file, test: '', message }]
    return failed.map(({ fullName, failureMessages }) => {
      return { file, test: fullName, message: failureMessages?.[0]?.slice(0, 500) ?? '' }
    })
  })
  // The report leaves out errors outside of the tests.
  const [unhandled] = /Vitest caught \d+ unhandled error[^]{0,2000}/.exec(vitest.output()) ?? []
  if (unhandled !== undefined) failures.push({ file: '', test: '', message: unhandled })
  return { failures, files: testResults.length, passed: numPassedTests }
}
