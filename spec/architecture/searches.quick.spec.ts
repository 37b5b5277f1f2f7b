import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

/** These run in full whenever they run, or name no search but this check. */
const OTHERS = /^(release|tools|architecture)\b|\.release\.spec\.ts$/

it('each spec with a random search has the tag by which the second stage repeats it', () => {
  const untagged = readdirSync('spec', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.spec.ts') && !OTHERS.test(path))
    .filter((path) => {
      const text = readFileSync(`spec/${path}`, 'utf8')
      return /fc\.assert\(|\/searches\.ts'/.test(text) && !/@module-tag\ssearch/.test(text)
    })
  expect(untagged).toEqual([])
})
