import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checksOf } from '../../../tools/release/checks.ts'
import { remaining, resume, statusOf } from '../../../tools/release/run.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'

function clone() {
  const cwd = mkdtempSync(join(tmpdir(), 'rxraft-release-'))
  onTestFinished(() => removeDirectory(cwd))
  const write = (file: string, text = '') => writeFileSync(join(cwd, file), text)
  write('vitest.config.mjs', 'export default { test: { globals: true } }')
  return {
    write,
    at: (...commits: [string, ...string[]]) => ({ cwd, commits }),
    runs: () => readFileSync(join(cwd, 'runs'), 'utf8').length,
  }
}

it('repeats a check of a release until it has passed on an accepted commit', async () => {
  const { write, at, runs } = clone()
  const check = { name: 'x', command: 'printf . >> runs; test -e mended' }
  await resume(check, at('a'))
  expect(statusOf(check, at('a'))).toBe('x: failed on a')
  write('mended')
  for (const release of [at('b', 'a'), at('b'), at('c', 'b', 'a')]) await resume(check, release)
  expect(runs()).toBe(2)
  expect(statusOf(check, at('c', 'b', 'a'))).toBe('x: passed on b')
  expect(statusOf(check, at('c'))).toBe('x: not run')
})

it('resumes the specs of a release with the files that have not passed', async () => {
  const { write, at } = clone()
  const check = { name: 'x', specs: ['one.spec.js', 'two.spec.js'] }
  write('one.spec.js', 'it("passes", () => {})')
  write('two.spec.js', 'it("fails", () => expect(1).toBe(2))')
  await resume(check, at('a'))
  expect(statusOf(check, at('a'))).toBe('x: 1 passed on a, 1 failed on a')
  write('two.spec.js', 'it("passes", () => {})')
  await resume(check, at('b', 'a'))
  expect(statusOf(check, at('b', 'a'))).toBe('x: 1 passed on a, 1 passed on b')
})

it('does not count a spec as passed if it leaves an unhandled error', async () => {
  const { write, at } = clone()
  const check = { name: 'x', specs: ['one.spec.js'] }
  write(
    'one.spec.js',
    'it("leaks", () => (Promise.reject(new Error()), new Promise(setImmediate)))',
  )
  await resume(check, at('a'))
  expect(remaining(check, at('a'))).toEqual(check.specs)
})

it('has each spec file of the release tier in exactly one check', () => {
  const files = readdirSync('spec', { recursive: true }).map((file) => `spec/${String(file)}`)
  const groups = checksOf('abc', files).flatMap((check) => ('specs' in check ? [check.specs] : []))
  const tier = files.filter((file) => /(^spec\/release\/.*|\.release)\.spec\.ts$/.test(file))
  expect(groups.flat().sort()).toEqual(tier.sort())
  expect(groups).not.toContainEqual([])
})
