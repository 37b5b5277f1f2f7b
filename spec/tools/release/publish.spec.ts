import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { expect, it } from 'vitest'
import { Repository, type Files } from './repository.ts'

const LINKED: Files = { 'package.json': '{"repository":"github:somebody/rxraft"}' }

it.each<[string, number, Files, Files, string]>([
  ['a commit', 0, LINKED, {}, ''],
  ['ignored files', 0, { ...LINKED, '.gitignore': 'dist' }, { 'dist/index.js': '' }, ''],
  ['no address of its repository', 1, { 'package.json': '{}' }, {}, 'has no "repository"'],
  ['an edit', 1, { ...LINKED, 'README.md': '' }, { 'README.md': 'new' }, 'README.md'],
  ['a new file', 1, LINKED, { 'lib/new.ts': '' }, 'commit or remove them'],
])(
  'the guard of `npm publish`, in a clone with %s, exits with %i',
  (_, code, files, edits, text) => {
    const repository = new Repository()
    repository.commit(files)
    repository.write(edits)
    const options = { cwd: repository.root, encoding: 'utf8' } as const
    const { status, stderr } = spawnSync(
      process.execPath,
      [resolve('tools/build/publish.js')],
      options,
    )
    expect([status, stderr]).toEqual([code, expect.stringContaining(text)])
  },
)
