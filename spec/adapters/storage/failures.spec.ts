import { appendFileSync, copyFileSync, readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { lastValueFrom, of } from 'rxjs'
import type { Storage } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { level } from 'rxraft/storage/level'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { initialConfiguration } from '../../../lib/protocol/members.ts'
import { batch, reopen, save, saveAll } from '../../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()
const small = (path = directory()) => file(path, { segmentSize: 64 << 10 })

function leveled(): Storage {
  const database = new ClassicLevel(directory())
  onTestFinished(() => database.close())
  return level(database)
}

const fail = (storage: Storage, ...lists: number[][]) =>
  saveAll(
    storage,
    lists.map((failed, i) => ({ ...save(i + 1, 1, 'a'), failed })),
  )

it.each([
  ['memory', memory],
  ['file', small],
  ['level', leveled],
] as const)('%s keeps failures until a snapshot covers them', async (_name, make) => {
  const storage = make()
  await saveAll(storage, [save(1, 1, 'a', batch(1, 1, [...'abcdef']))])
  await fail(storage, [1, 2], [5], [4])
  expect((await reopen(storage)).failed).toEqual([1, 2, 5, 4])
  const mark = { index: 2, term: 1, members: initialConfiguration(['a']) }
  await lastValueFrom(
    storage(
      of({
        type: 'writeChunk',
        mark,
        offset: 0,
        bytes: Uint8Array.of(1),
        isLast: true,
        checksum: undefined,
      } as const),
    ),
  )
  await fail(storage, [6])
  expect((await reopen(storage)).failed).toEqual([5, 4, 6])
})

it.each([0, 5])('file refuses its failures if only %i bytes are left of them', async (length) => {
  const path = directory()
  await fail(small(path), [12])
  truncateSync(join(path, 'failures'), length)
  await expect(reopen(small(path))).rejects.toThrow('failures is corrupt at offset 0')
})

it('file ignores a torn line of failures, and the failures of another log', async () => {
  const [own, other] = [directory(), directory()]
  await fail(small(own), [12])
  const path = join(own, 'failures')
  appendFileSync(path, readFileSync(path).subarray(0, -2))
  await fail(small(own), [13])
  expect((await reopen(small(own))).failed).toEqual([12, 13])
  await fail(small(other), [1])
  copyFileSync(path, join(other, 'failures'))
  expect((await reopen(small(other))).failed).toBeUndefined()
})
