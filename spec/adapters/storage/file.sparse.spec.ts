import { statSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { nodeFileSystem, type FileSystem } from '../../../adapters/disk/fileSystem.ts'
import { prepareSegment } from '../../../adapters/storage/file/log/segment.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import {
  batch,
  entriesOf,
  logAfter,
  reopen,
  run,
  save,
} from '../../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from './directories.ts'
import { faulty, type CallOutcome } from './faulty.ts'

const directory = temporaryDirectories()
const SEGMENT = 1 << 20
const LARGE = 300_000

const saveOf = (index: number, bytes: number) =>
  save(index, 1, 'a', batch(index, 1, ['x'.repeat(bytes)]))

/** Writes 3 MB, one record at a time. Notes the segments that were filled with zeros. */
async function write(bytes: number, change: Partial<FileSystem> = {}) {
  const path = directory()
  const filled: string[] = []
  const preallocate: FileSystem['preallocate'] = (file, size, flag) => {
    if (size === SEGMENT) filled.push(file)
    return nodeFileSystem.preallocate(file, size, flag)
  }
  const node = run(fileStorage({ ...nodeFileSystem, ...change, preallocate }, path, SEGMENT))
  const saves = Array.from({ length: 3e6 / bytes }, (_, i) => saveOf(i + 1, bytes))
  await node.restored()
  for (const next of saves) {
    node.save$.next(next)
    await node.acknowledged(next.sequence)
  }
  const reload = () => {
    node.stop()
    return reopen(fileStorage(nodeFileSystem, path, SEGMENT))
  }
  return { path, node, saves, filled, reload }
}

const probe = directory()
await nodeFileSystem.makeDirectory(probe)
const hasDirectWrites = (await prepareSegment(nodeFileSystem, probe, 1, 4096)) !== 0

describe.runIf(hasDirectWrites)('segments after large records', () => {
  it('are not written twice, and load like others', async () => {
    const { path, saves, filled, reload } = await write(LARGE)
    expect(filled).toHaveLength(2)
    expect(statSync(join(path, '00000004.log')).size).toBe(SEGMENT)
    expect(entriesOf((await reload()).batches)).toEqual(logAfter(saves))
  })

  it.each([
    ['records are small', 50_000, {}],
    ['the disk is nearly full', LARGE, { freeSpace: () => Promise.resolve(100 * SEGMENT) }],
    ['the free space is unknown', LARGE, { freeSpace: () => Promise.reject(new Error('ENOSYS')) }],
    ['writes go through the page cache', LARGE, { directFlag: 0 }],
  ])('are filled with zeros if %s', async (_, bytes, change) => {
    const { filled, reload } = await write(bytes, change)
    await reload()
    expect(filled.length).toBeGreaterThan(3)
  })

  /** Writes one more record, of which the second block is missing. */
  async function tear(code: string) {
    const outcomes: CallOutcome[] = []
    const log = await write(
      LARGE,
      faulty((change) => (change === 'write' && outcomes.pop()) || 'works', { code }),
    )
    outcomes.push({
      writes: [
        [0, 4096],
        [8192, 65_536],
      ],
    })
    log.node.save$.next(saveOf(11, LARGE))
    return log
  }

  it('lose only the record that a crash tears', async () => {
    const { node, saves, reload } = await tear('EIO')
    await node.ended()
    expect(entriesOf((await reload()).batches)).toEqual(logAfter(saves))
  })

  it('lose nothing if the disk is full in the middle of a record', async () => {
    const { node, saves, reload } = await tear('ENOSPC')
    await node.acknowledged(11)
    expect(entriesOf((await reload()).batches)).toEqual(logAfter([...saves, saveOf(11, LARGE)]))
  })
})
