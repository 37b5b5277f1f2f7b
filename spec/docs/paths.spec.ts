import { existsSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

/** Paths of sources and folders in the repository. */
const PATH =
  /^(?:[\w./-]+\.ts|(?:lib|operators|adapters|coordination|admin|replica|kv|cli|tools|testing|spec|bench)\/[\w./-]*)$/

/** `docs/internals/architecture.md` leaves out the second folder. */
const FOLDERS = ['', 'operators/']

/** Returns the files and folders between backticks in a Markdown file. */
const pathsIn = (file: string): string[] =>
  [...readFileSync(file, 'utf8').matchAll(/`([^`\n]+)`/g)]
    .map(([, code]) => code!)
    .filter((code) => PATH.test(code))

it('every source file that the internals name exists', () => {
  const missing = documents()
    .filter((file) => file.startsWith('docs/internals/'))
    .flatMap((file) => pathsIn(file).map((path) => ({ file, path })))
    .filter(({ path }) => !FOLDERS.some((folder) => existsSync(folder + path)))
    .map(({ file, path }) => `${file}: ${path}`)
  expect(missing).toEqual([])
})
