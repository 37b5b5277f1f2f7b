import { constants, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { pool } from '../../../adapters/disk/calls.ts'
import { fileSystemOn } from '../../../adapters/disk/fileSystem.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()
const SIZE = 4 << 20

it('only cached writes of zeros are synced step by step', async () => {
  const folder = directory()
  mkdirSync(folder, { recursive: true })
  const path = join(folder, 'draft')
  const call = vi.fn(pool.call)
  const files = fileSystemOn({ ...pool, call })
  const datasyncs = () => call.mock.calls.filter(([name]) => name === 'fdatasync').length

  // The flag stands in for O_DIRECT, which some file systems refuse.
  await files.preallocate(path, SIZE, constants.O_TRUNC)
  expect(datasyncs()).toBe(0)
  expect(readFileSync(path).equals(Buffer.alloc(SIZE))).toBe(true)

  await files.preallocate(path, SIZE, 0)
  expect(datasyncs()).toBe(5)
})
