import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parseSeed } from '../support/searches.ts'

/** These run in full whenever they run, or name no search but this check. */
const OTHERS = /^(release|tools|architecture)\b|\.release\.spec\.ts$/

it('each spec with a random search has the tag by which the second stage repeats it', () => {
  const untagged = readdirSync('spec', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.spec.ts') && !OTHERS.test(path))
    .filter((path) => {
      const text = readFileSync(`spec/${path}`, 'utf8')
      return /fc\.assert\(|\/searches\.ts'/.test(text) && !/@module-tag\ssearch/.test(text)
    })
  expect(untagged, 'add the module tag `search`: see "Tests" in CONTRIBUTING.md').toEqual([])
})

it.each([
  [undefined, 1],
  ['', 1],
  ['0', 0],
  ['879049', 879_049],
])('SEED=%s gives the seed %i', (text, seed) => expect(parseSeed(text)).toBe(seed))

it.each(['abc', '94df7f99', '1.5', '-1'])('SEED=%s is refused', (text) =>
  expect(() => parseSeed(text)).toThrow(`SEED is "${text}"`),
)
