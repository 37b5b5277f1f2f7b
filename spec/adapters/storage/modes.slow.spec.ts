import { chmodSync, mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { file, lockDirectory, SharedDirectory } from 'rxraft/storage/file'
import { lmdb } from 'rxraft/storage/lmdb'
import { expect, it } from 'vitest'
import { reopen } from '../../../extensions/testing/laws/storage/run.ts'
import { fillDirectory } from '../../../cli/directory/restore.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import { opened } from '../machine/support.ts'

const CREATORS: Record<string, (directory: string) => Promise<unknown>> = {
  'file()': (directory) => reopen(file(directory, { segmentSize: 1 << 16 })),
  'lmdb()': (directory) => reopen(lmdb(directory)),
  'sqlite()': (directory) => opened('libsql', join(directory, 'app.db')),
  'lockDirectory()': (directory) => lockDirectory(directory).then((unlock) => unlock()),
  sameHost: (directory) => new SharedDirectory(directory, String).open(),
  'a restore': (directory) => fillDirectory(directory, () => Promise.resolve()),
}

it.skipIf(process.platform === 'win32').each(Object.entries(CREATORS))(
  '%s creates a private directory with usual parents, and leaves the mode of an existing one',
  async (_, create) => {
    const existing = newDirectory()
    chmodSync(existing, 0o775)
    await create(existing)
    await create(join(existing, 'a/b'))
    const modes = ['.', 'a', 'a/b'].map((name) => statSync(join(existing, name)).mode & 0o777)
    mkdirSync(join(existing, 'usual'))
    expect(modes).toEqual([0o775, statSync(join(existing, 'usual')).mode & 0o777, 0o700])
  },
)

it.skipIf(process.platform === 'win32').each([
  ['sqlite()', 'file()'],
  ['file()', 'sqlite()'],
])('a new parent of %s becomes private if %s keeps its data there', async (inner, outer) => {
  const data = join(newDirectory(), 'data')
  await CREATORS[inner]!(join(data, 'inner'))
  await CREATORS[outer]!(data)
  expect(statSync(data).mode & 0o777).toBe(0o700)
})
