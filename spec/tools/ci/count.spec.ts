import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'

const directory = temporaryDirectories()

const reportOf = (status: string, tags: readonly string[] = []) => {
  const tests = [
    { status: 'passed', tags: [] },
    { status, tags, fullName: 'x', failureMessages: [] },
  ]
  return JSON.stringify({
    numPassedTests: tests.filter((test) => test.status === 'passed').length,
    numPendingTests: Number(status === 'skipped'),
    numTodoTests: 0,
    testResults: [{ name: 'a.spec.ts', status, assertionResults: tests }],
  })
}

it.each([
  ['passed tests', reportOf('passed'), '0', '', '2 passed, 0 failed'],
  ['a failed test once', reportOf('failed'), '1', '', '1 passed, 1 failed'],
  ['an unhandled error', reportOf('passed'), '1', '', '2 passed, 1 failed'],
  ['a failed check', reportOf('passed'), '0', 'npm run typecheck\n', '2 passed, 1 failed'],
  ['an empty report', '', '1', '', '0 passed, 1 failed'],
  ['a skipped test', reportOf('skipped'), '0', '', '1 passed, 0 failed, 1 skipped'],
  ['no test of another tier', reportOf('skipped', ['long']), '0', '', '1 passed, 0 failed'],
])('the last line of CI counts %s', (_, report, STATUS, checks, line) => {
  const folder = directory()
  mkdirSync(folder, { recursive: true })
  const [path, FAILED] = [join(folder, 'test.json'), join(folder, 'failed.txt')]
  writeFileSync(path, report)
  writeFileSync(FAILED, checks)
  const env = { ...process.env, STATUS, FAILED }
  const { stdout, status } = spawnSync(process.execPath, ['.ci/count.js', path], { env })
  expect(String(stdout).trim().split('\n').at(-1)).toBe(line)
  expect(status).toBe(line.includes(' 0 failed') ? 0 : 1)
})
