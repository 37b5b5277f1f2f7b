import { tmpdir } from 'node:os'
import { expect, it } from 'vitest'
import { pool, type Caller } from '../../../adapters/disk/calls.ts'
import { fileSystemOn } from '../../../adapters/disk/fileSystem.ts'
import { systemError } from '../storage/faulty.ts'

it.each([
  ['EIO', 'EIO'],
  // A link to nowhere has this name.
  ['ENOENT', 'EEXIST'],
])(
  'a directory that exists, and whose stat fails with %s, fails with %s',
  async (code, expected) => {
    const directory = tmpdir()
    const call: Caller['call'] = (name, args, done) =>
      name === 'stat' && args[0] === directory
        ? done(systemError(code), undefined as never)
        : pool.call(name, args, done)
    await expect(fileSystemOn({ ...pool, call }).makeDirectory(directory)).rejects.toMatchObject({
      code: expected,
    })
  },
)
