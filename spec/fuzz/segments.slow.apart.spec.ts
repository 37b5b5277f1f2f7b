// @module-tag search
import fc from 'fast-check'
import { crc32 } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { nodeFileSystem, type FileSystem } from '../../adapters/disk/fileSystem.ts'
import { readRecord } from '../../adapters/storage/file/log/record.ts'
import { readLog } from '../../adapters/storage/file/log/readLog.ts'
import { fileStorage } from '../../adapters/storage/file/storage.ts'
import { CorruptLog, UnknownFormat } from '../../lib/protocol/errors.ts'
import { contentOf, temporaryDirectories } from '../adapters/storage/directories.ts'
import {
  batch,
  entriesOf,
  logAfter,
  save,
  saveAll,
} from '../../extensions/testing/laws/storage/run.ts'
import { damage, damaged } from './anything.ts'
import { runsOf } from '../support/searches.ts'

const directory = temporaryDirectories()
const FIRST = '00000001.log'
const HEADER = 4096

/** Creates a directory with exactly these files. */
function holding(files: Readonly<Record<string, Uint8Array>>): FileSystem {
  const bytesOf = (path: string) => Buffer.from(files[path.replace(/^.*\//, '')]!)
  const opened: Buffer[] = []
  return {
    ...nodeFileSystem,
    list: () => Promise.resolve(Object.keys(files)),
    readFile: (path) => Promise.resolve(bytesOf(path)),
    open: (path) => Promise.resolve(opened.push(bytesOf(path)) - 1),
    read: (fd, length, at) => Promise.resolve(opened[fd]!.subarray(at, at + length)),
    close: () => Promise.resolve(),
  }
}

const saves = [
  save(1, 1, 'a'),
  save(2, 1, 'a', batch(1, 1, [''], 'noop'), batch(2, 1, ['one', 'two'])),
  save(3, 2, undefined, batch(3, 2, ['x'.repeat(700)])),
  save(4, 2, 'b', batch(4, 2, ['three'])),
]

/** Returns the bytes of a log with one record for each save. */
async function someLog(): Promise<Buffer> {
  const path = directory()
  for (const save of saves) await saveAll(fileStorage(nodeFileSystem, path, 1 << 16), [save])
  return contentOf(path)[FIRST]!.subarray(0, HEADER + 2048)
}

/** Reads the log, or returns one of the two typed errors. */
async function recovered(files: Readonly<Record<string, Uint8Array>>) {
  try {
    return await readLog(holding(files), '/log')
  } catch (error) {
    const isTyped = error instanceof CorruptLog || error instanceof UnknownFormat
    if (!isTyped) throw error
    expect(error.message).toMatch(/\w/)
    return undefined
  }
}

/** Returns the positions of all records. */
function recordsIn(bytes: Buffer): number[] {
  const places: number[] = []
  for (let at = HEADER; ;) {
    const record = readRecord(bytes, at)
    if (record === undefined) return places
    places.push(at)
    at = record.end
  }
}

/** Corrects the checksums, so that the checks behind them are tested too. */
function resealed(bytes: Buffer, at: number): Buffer {
  const sealed = Buffer.from(bytes)
  const body = sealed.readUInt32LE(at + 44)
  const end = at + 48 + Math.ceil(body / 8) * 8 + 8
  if (end > sealed.length) return sealed
  sealed.writeUInt32LE(crc32(sealed.subarray(at + 12, at + 48)), at + 8)
  sealed.writeUInt32LE(crc32(sealed.subarray(at + 8, end)), at + 4)
  return sealed
}

describe('damaged segments', () => {
  it('random bytes as a segment are read, or refused with a typed error, and their lengths allocate no memory [F15] [F55]', async () => {
    const before = process.memoryUsage().arrayBuffers
    await fc.assert(
      fc.asyncProperty(fc.uint8Array({ maxLength: 6000 }), async (bytes) => {
        expect(await recovered({ [FIRST]: bytes })).toBeUndefined()
      }),
      { numRuns: runsOf(300) },
    )
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(256 << 20)
  })

  it('a damaged segment gives the first part of its records, or is refused [F14] [F15] [F16]', async () => {
    const whole = await someLog()
    const logs = saves.map((_, i) => logAfter(saves.slice(0, i + 1)))
    expect(entriesOf((await recovered({ [FIRST]: whole }))!.batches)).toEqual(logs.at(-1))
    await fc.assert(
      fc.asyncProperty(fc.array(damage, { minLength: 1, maxLength: 3 }), async (all) => {
        const bytes = all.reduce<Uint8Array>(damaged, new Uint8Array(whole))
        const found = await recovered({ [FIRST]: bytes })
        if (found === undefined) return
        expect([[], ...logs]).toContainEqual(entriesOf(found.batches))
      }),
      { numRuns: runsOf(1_500) },
    )
  })

  it('a segment with changed records and valid checksums gives a consecutive log, or is refused [F17] [F19]', async () => {
    const whole = await someLog()
    const places = recordsIn(whole)
    expect(places).toHaveLength(4)
    let read = 0
    await fc.assert(
      fc.asyncProperty(
        fc.nat(3),
        fc.array(damage, { minLength: 1, maxLength: 2 }),
        async (i, all) => {
          const at = places[i]!
          const record = new Uint8Array(whole.subarray(at, places[i + 1] ?? at + 200))
          const altered = all.reduce<Uint8Array>(damaged, record)
          const bytes = Buffer.from(whole)
          bytes.set(altered.subarray(0, record.length), at)
          const found = await recovered({ [FIRST]: resealed(bytes, at) })
          if (found === undefined) return
          read++
          let last = { index: 0, count: 1, term: 0 }
          for (const batch of found.batches) {
            expect(batch.index).toBe(last.index + last.count)
            expect(batch.term).toBeGreaterThanOrEqual(last.term)
            expect(batch.term).toBeLessThanOrEqual(found.state.term)
            last = batch
          }
        },
      ),
      { numRuns: runsOf(1_500) },
    )
    expect(read).toBeGreaterThan(10)
  })

  it('segments with a wrong number, and other files beside them, cause no unexpected error [F17]', async () => {
    const whole = await someLog()
    const names = fc.uniqueArray(
      fc.oneof(
        fc.constantFrom(FIRST, '00000002.log', '00000000.log', '99999999999.log', `${FIRST}.new`),
        fc.string({ maxLength: 12 }).filter((name) => !name.includes('/')),
      ),
      { maxLength: 4 },
    )
    await fc.assert(
      fc.asyncProperty(names, async (all) => {
        await recovered(Object.fromEntries(all.map((name) => [name, whole])))
      }),
      { numRuns: runsOf(300) },
    )
  })
})
