import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const sources = ['spec', 'extensions/testing/laws']
  .flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
  )
  // The specs of the checkers do not test the engine.
  .filter(
    (path) => path.endsWith('.ts') && !path.startsWith(join('spec/extensions/testing/checkers')),
  )
  .map((path) => readFileSync(path, 'utf8').replace(/^ *(\/\/|\/?\*).*/gm, ''))
  .join('\n')

const numbersIn = (text: string, pattern: RegExp): Set<string> =>
  new Set(text.match(pattern)!.join().match(/\d+/g))

it.each([
  ['docs/internals/known-bugs.md', /\[bug \d[\d/]*\]/g],
  ['docs/internals/faults.md', /\[F\d[\d/F]*\]/g],
])('every row of %s has a test with its tag, and every tag has a row', (page, tag) => {
  expect(numbersIn(sources, tag)).toEqual(numbersIn(readFileSync(page, 'utf8'), /^\| F?\d+ +\|/gm))
})
