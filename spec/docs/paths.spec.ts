import { existsSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

/** Paths of sources and folders in the repository. */
const PATH =
  /^(?:[\w./-]+\.ts|(?:lib|operators|node|adapters|extensions|kv|cli|tools|spec)\/[\w./-]*)$/

/** Returns the files and folders between backticks in a Markdown file. */
const pathsIn = (file: string): string[] =>
  [...readFileSync(file, 'utf8').matchAll(/`([^`\n]+)`/g)]
    .map(([, code]) => code!)
    .filter((code) => PATH.test(code))

it('every source file that the internals name exists', () => {
  const missing = documents()
    .filter((file) => file.startsWith('docs/internals/'))
    .flatMap((file) => pathsIn(file).map((path) => ({ file, path })))
    .filter(({ path }) => !existsSync(path))
    .map(({ file, path }) => `${file}: ${path}`)
  expect(missing).toEqual([])
})
