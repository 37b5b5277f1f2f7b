import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect } from 'vitest'
import { file, inspect, verify } from '../../../adapters/storage/file.ts'
import { CHUNK_BYTES } from '../../../adapters/storage/file/snapshots/snapshotFile.ts'
import { CorruptLog } from '../../../lib/protocol/errors.ts'
import type { Save } from '../../../lib/protocol/storage.ts'
import {
  chunksOf,
  mark,
  someBytes,
  write,
} from '../../../extensions/testing/laws/storage/chunks.ts'
import { contentOf, expectUnchanged, temporaryDirectories } from './directories.ts'
import { batch, reopen, run, save } from '../../../extensions/testing/laws/storage/run.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

export const directory = temporaryDirectories()
export const open = (path: string) => file(path, { segmentSize: 16 << 10, unsafeNoFsync: true })
export const isSegment = (name: string): boolean => name.endsWith('.log')
export const segmentsIn = (path: string): string[] => readdirSync(path).filter(isSegment).sort()

export const FIRST = '00000001.log'
export const SNAPSHOT = 'snapshot-20.snap'
export const BYTES = someBytes(2 * CHUNK_BYTES + 1000)

/** One record each, three or four per segment. Only the first one has term and vote. */
export const saves: Save[] = Array.from({ length: 30 }, (_, i) =>
  save(i + 1, 9, 'b', batch(i + 1, 9, [`${i % 10}`.repeat(3000)])),
)

/** A log of all saves with a snapshot through entry 20, before and after its compaction up to entry 18. */
export async function logs() {
  const path = directory()
  const node = run(open(path))
  for (const save of saves) {
    node.save$.next(save)
    await node.acknowledged(save.sequence)
  }
  await write(node, chunksOf(mark(20, 9), BYTES))
  const whole = contentOf(path)
  node.save$.next({ type: 'forget', before: 18 })
  await eventually(() => segmentsIn(path).length < 6)
  node.stop()
  await reopen(open(path))
  return { whole, rest: contentOf(path), path }
}

export function directoryWith(files: Record<string, Buffer>): string {
  const path = directory()
  mkdirSync(path, { recursive: true })
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(path, name), bytes)
  return path
}

export const without = (files: Record<string, Buffer>, ...names: string[]) =>
  Object.fromEntries(Object.entries(files).filter(([name]) => !names.includes(name)))

export function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes)
  copy[at]! ^= 0x10
  return copy
}

/** Opening and verifying refuse the directory, name the position, and change nothing. */
export async function expectRefusal(
  files: Record<string, Buffer>,
  where: { file: string; offset?: number; reason?: string },
): Promise<void> {
  const path = directoryWith(files)
  const error = await run(open(path)).ended()
  expect(error).toBeInstanceOf(CorruptLog)
  const expected = {
    ...where,
    file: join(path, where.file),
    ...(where.reason !== undefined && { reason: expect.stringContaining(where.reason) as string }),
    remedy: expect.stringContaining('Nothing was changed') as string,
  }
  expect(error).toMatchObject(expected)
  const { inspection, problems } = await verify(path)
  expect(inspection).toBeUndefined()
  expect(problems).toMatchObject([expected])
  await expect(inspect(path)).rejects.toMatchObject(expected)
  expectUnchanged(path, files)
}

/** The files of {@link logs}, created once per spec. */
export function madeOnce(): { whole: Record<string, Buffer>; rest: Record<string, Buffer> } {
  const made = { whole: {}, rest: {} }
  beforeAll(async () => {
    Object.assign(made, await logs())
  })
  return made
}
