import { linkSync, mkdirSync, openSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { poolFileSystem } from '../../../adapters/disk/fileSystem.ts'
import type { IoThrottle } from '../../../adapters/storage/file/snapshots/ioThrottle.ts'
import type { OpenSnapshot } from '../../../adapters/storage/file/snapshots/snapshotReader.ts'
import { truncateGradually } from '../../../adapters/storage/file/snapshots/truncateGradually.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()
const throttle = { run: (work: () => unknown) => work() } as IoThrottle

it.each([
  ['is cut', false],
  ['stays whole for a copy that has a hard link to it', true],
])('a replaced snapshot %s', async (_, isLinked) => {
  const [file, size] = [join(directory(), 'snapshot-1.snap'), 2 << 20]
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, Buffer.alloc(size))
  if (isLinked) linkSync(file, `${file}.copy`)
  const snapshot = { file, size, header: 4_096, fd: openSync(file, 'r+') }
  await truncateGradually(poolFileSystem, snapshot as OpenSnapshot, throttle)
  expect(statSync(file).size === size).toBe(isLinked)
})
