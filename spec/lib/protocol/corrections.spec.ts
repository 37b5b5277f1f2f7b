import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { correctionsAbove, keptOutBy } from '../../../lib/protocol/additions/levels/corrections.ts'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'

it('each level has a row, and no row is of a level that this release lacks', () => {
  const levels = Array.from({ length: LATEST_LEVEL + 1 }, (_, i) => i + 1)
  expect(levels.filter((level) => keptOutBy(level) === undefined)).toEqual([LATEST_LEVEL + 1])
})

it('the manual lists each correction with its level', () => {
  const page = readFileSync('docs/changelog/old-releases.md', 'utf8')
  for (const { name, level } of correctionsAbove(0, () => true))
    expect(page).toMatch(new RegExp(`^\\| \`${name}\` +\\| ${level} `, 'm'))
})
