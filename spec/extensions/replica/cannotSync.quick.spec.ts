import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { expect, it, onTestFinished, vi } from 'vitest'
import { writeSaved } from '../../../extensions/replica/directory.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'

const directory = temporaryDirectories()

it('a replica on a file system that cannot sync names the cause and a remedy', () => {
  const path = directory()
  fs.mkdirSync(path, { recursive: true })
  const fsync = vi.spyOn(fs, 'fsyncSync').mockImplementation(() => {
    throw Object.assign(new Error('EINVAL'), { code: 'EINVAL', syscall: 'fsync' })
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    fsync.mockRestore()
    syncBuiltinESMExports()
  })
  expect(() => writeSaved(path, {} as never)).toThrow(/cannot sync.*use a local disk/)
})
