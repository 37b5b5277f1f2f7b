import { readdirSync, readFileSync } from 'node:fs'
import { matchTests, type BugTests } from './bugTests.ts'
import { rowsOf } from './tables.ts'
import { titlesIn } from './titles.ts'

const root = new URL('../../../', import.meta.url)
const text = (path: string): string => readFileSync(new URL(path, root), 'utf8')

/** These specs test the checkers, not the engine. */
const CHECKERS = 'spec/testing/checkers/'

const sourcesIn = (folder: string): string[] =>
  readdirSync(new URL(folder, root), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => folder + file.replaceAll('\\', '/'))

/** Reads the tables and the specs of this project. */
export function readBugTests(): BugTests {
  const files = ['spec/', 'testing/laws/']
    .flatMap(sourcesIn)
    .filter((file) => !file.startsWith(CHECKERS))
    .sort()
  const rows = ['docs/internals/known-bugs.md', 'docs/internals/faults.md'].flatMap((path) =>
    rowsOf(text(path)),
  )
  return matchTests(
    rows,
    files.flatMap((file) => titlesIn(file, text(file))),
  )
}
