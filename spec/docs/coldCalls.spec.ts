import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { METHODS, type MethodRow } from '../../lib/support/methods.ts'
import { documents } from './blocks.ts'

/** The calls that do nothing without a subscriber, and that a reader makes for their effect. */
const COLD = Object.entries<MethodRow>(METHODS)
  .flatMap(([name, { promise }]) => (promise && name !== 'propose' ? name : []))
  .join('|')

const SOURCES = ['lib', 'operators', 'adapters', 'admin', 'cli', 'kv', 'replica', 'coordination']

const linesWith = (pattern: RegExp, files: readonly string[]): string[] =>
  files.flatMap((file) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .filter((line) => pattern.test(line))
      .map((line) => `${file}: ${line.trim()}`),
  )

it('the manual names a cold call by its twin in `node.promises`', () => {
  // These describe the calls themselves.
  const manual = documents().filter((file) => !/internals|reference.node\.md|CHANGELOG/.test(file))
  const pattern = new RegExp(`\`node\\.(${COLD})\\(|\\b[Cc]all \`(node\\.)?(${COLD})\\b`)
  expect(linesWith(pattern, manual)).toEqual([])
})

it('no message or comment advises a cold call', () => {
  const files = SOURCES.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(tsx?|yaml)$/.test(name))
      .map((name) => `${folder}/${name}`),
  )
  const advice = '[Cc]all|called|[Uu]se|[Rr]un|[Tt]ry|with|needs|until|after|from|by|or|then'
  const found = linesWith(new RegExp(`\\b(${advice}) \`?node\\.(${COLD})\\b`), files)
  expect(found).toEqual([expect.stringContaining('export const SEAL_REMEDY')])
})
