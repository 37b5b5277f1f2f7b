// @module-tag search
import fc from 'fast-check'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { beforeAll, describe, expect, it } from 'vitest'
import { file, verify } from '../../adapters/storage/file.ts'
import { nodeFileSystem } from '../../adapters/disk/fileSystem.ts'
import { ChunkReader, openSnapshot } from '../../adapters/storage/file/snapshots/snapshotReader.ts'
import { CorruptLog, UnknownFormat } from '../../lib/protocol/errors.ts'
import { mark, snapshotAt, someBytes } from '../../extensions/testing/laws/storage/chunks.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { reopen, save, saveAll } from '../../extensions/testing/laws/storage/run.ts'
import { damage, damaged } from './anything.ts'
import { runsOf } from '../support/searches.ts'

const directory = temporaryDirectories()
const CONTENT = Buffer.from(someBytes(300_000))
const NAME = 'snapshot-7.snap'
const HEADER = 4096

let path: string
let whole: Buffer
beforeAll(async () => {
  path = directory()
  const storage = file(path, { unsafeNoFsync: true, segmentSize: 16 << 10 })
  await saveAll(storage, [save(1, 2, 'a')])
  await snapshotAt(storage, 7, 2, CONTENT)
  await reopen(storage)
  whole = readFileSync(join(path, NAME))
})

/** Reads a snapshot file as far as possible. Returns the typed error that ends it early. */
async function contentOf(bytes: Uint8Array): Promise<Buffer | CorruptLog | UnknownFormat> {
  mkdirSync(path, { recursive: true })
  writeFileSync(join(path, NAME), bytes)
  try {
    const snapshot = await openSnapshot(nodeFileSystem, join(path, NAME))
    const parts: Uint8Array[] = []
    const reader = new ChunkReader(nodeFileSystem, snapshot)
    try {
      for (let at = 0; at < snapshot.size; at += parts.at(-1)!.length) {
        parts.push(new Uint8Array(await reader.read(at)))
        // All bytes that it returns must be those that were written, whatever follows.
        expect(CONTENT.subarray(at, at + parts.at(-1)!.length).equals(parts.at(-1)!)).toBe(true)
      }
    } finally {
      await nodeFileSystem.close(snapshot.fd)
    }
    return Buffer.concat(parts)
  } catch (error) {
    if (error instanceof CorruptLog || error instanceof UnknownFormat) return error
    throw error
  }
}

/** Corrects the checksum of the header, so that the checks behind it are tested too. */
function resealed(bytes: Buffer): Buffer {
  const sealed = Buffer.from(bytes)
  if (sealed.length >= HEADER) sealed.writeUInt32LE(crc32(sealed.subarray(12, HEADER)), 8)
  return sealed
}

describe('damaged snapshot files', () => {
  it('random bytes as a snapshot are refused with a typed error [F18] [F55]', () =>
    fc.assert(
      fc.asyncProperty(fc.uint8Array({ maxLength: 6000 }), async (bytes) => {
        expect(await contentOf(bytes)).toBeInstanceOf(CorruptLog)
      }),
      { numRuns: runsOf(300) },
    ))

  it('a damaged snapshot returns only bytes that were written [F18] [F19]', async () => {
    expect((await contentOf(whole)) as Buffer).toEqual(CONTENT)
    await fc.assert(
      fc.asyncProperty(fc.array(damage, { minLength: 1, maxLength: 3 }), async (all) => {
        const bytes = all.reduce<Uint8Array>(damaged, new Uint8Array(whole))
        const found = await contentOf(bytes)
        if (Buffer.isBuffer(found)) expect(found.equals(CONTENT)).toBe(true)
        const { problems } = await verify(path)
        expect(problems.length > 0).toBe(!whole.equals(bytes))
      }),
      { numRuns: runsOf(300) },
    )
  })

  it('a snapshot with a changed header and a valid checksum is refused, or gives valid metadata', () =>
    fc.assert(
      fc.asyncProperty(fc.array(damage, { minLength: 1, maxLength: 2 }), async (all) => {
        const start = new Uint8Array(whole.subarray(0, 200))
        const altered = all.reduce<Uint8Array>(damaged, start).subarray(0, 200)
        const bytes = Buffer.from(whole)
        bytes.set(altered)
        writeFileSync(join(path, NAME), resealed(bytes))
        try {
          const { fd, ...found } = await openSnapshot(nodeFileSystem, join(path, NAME))
          await nodeFileSystem.close(fd)
          expect(found.meta.index).toBeGreaterThan(0)
          expect(found.meta.members.voters.every((id) => typeof id === 'string')).toBe(true)
        } catch (error) {
          const isTyped = error instanceof CorruptLog || error instanceof UnknownFormat
          if (!isTyped) throw error
        }
      }),
      { numRuns: runsOf(500) },
    ))

  it('the header of a snapshot encodes and decodes its metadata', async () => {
    writeFileSync(join(path, NAME), whole)
    const { fd, ...found } = await openSnapshot(nodeFileSystem, join(path, NAME))
    await nodeFileSystem.close(fd)
    expect(found).toMatchObject({ meta: mark(7, 2), size: CONTENT.length })
  })
})
