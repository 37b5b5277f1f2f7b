import { constants, mkdirSync, readFileSync } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { nodeFileSystem } from '../../../adapters/disk/fileSystem.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()
const SIZE = 4 << 20

it('only cached writes of zeros are synced step by step', async () => {
  const folder = directory()
  mkdirSync(folder, { recursive: true })
  const path = join(folder, 'draft')
  const handle = await open(path, 'w')
  const datasync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'datasync')
  onTestFinished(() => datasync.mockRestore())
  await handle.close()

  // The flag stands in for O_DIRECT, which some file systems refuse.
  await nodeFileSystem.preallocate(path, SIZE, constants.O_TRUNC)
  expect(datasync).not.toHaveBeenCalled()
  expect(readFileSync(path).equals(Buffer.alloc(SIZE))).toBe(true)

  await nodeFileSystem.preallocate(path, SIZE, 0)
  expect(datasync).toHaveBeenCalledTimes(5)
})
