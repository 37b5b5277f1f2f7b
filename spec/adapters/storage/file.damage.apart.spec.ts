import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { beforeAll, describe, expect, it } from 'vitest'
import { file } from '../../../adapters/storage/file.ts'
import { encodeRecord, readRecord } from '../../../adapters/storage/file/log/record.ts'
import {
  decodeHeader,
  encodeHeader,
  SEGMENT_HEADER,
} from '../../../adapters/storage/file/log/segment.ts'
import { CorruptLog, UnknownFormat } from '../../../lib/protocol/errors.ts'
import type { Ballot } from '../../../lib/protocol/types.ts'
import {
  contentOf,
  expectUnchanged,
  released,
  tearAt,
  temporaryDirectories,
} from './directories.ts'
import {
  batch,
  entriesOf,
  logAfter,
  reopen,
  run,
  save,
} from '../../../extensions/testing/laws/storage/run.ts'
import { LONG, RELEASE } from '../../support/releaseTier.ts'

const directory = temporaryDirectories()
const open = (path: string) => file(path, { segmentSize: 16 << 10, unsafeNoFsync: true })

const FIRST = '00000001.log'
const SECOND = '00000002.log'
const saves = [
  save(1, 1, 'a', batch(1, 1, ['one'])),
  save(2, 2, undefined, batch(2, 2, ['', 'two'], 'command')),
  save(3, 2, 'b', batch(4, 2, ['three'.repeat(20)])),
  save(4, 3, 'c', batch(5, 3, ['four'.repeat(5), 'five'])),
]

/** Segments of a log with one record per save. */
async function logOf(all = saves): Promise<Record<string, Buffer>> {
  const path = directory()
  const node = run(open(path))
  for (const save of all) {
    node.save$.next(save)
    await node.acknowledged(save.sequence)
  }
  node.stop()
  await reopen(open(path))
  return Object.fromEntries(
    Object.entries(contentOf(path)).filter(([name]) => name.endsWith('.log')),
  )
}

function directoryWith(files: Record<string, Buffer>): string {
  const path = directory()
  mkdirSync(path, { recursive: true })
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(path, name), bytes)
  return path
}

/** Offsets of all records in a segment, and of the end of the last one. */
function offsetsOf(bytes: Buffer): number[] {
  const offsets = [SEGMENT_HEADER]
  for (
    let result = readRecord(bytes, SEGMENT_HEADER);
    result !== undefined;
    result = readRecord(bytes, result.end)
  ) {
    offsets.push(result.end)
  }
  return offsets
}

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes)
  copy[at]! ^= 0x10
  return copy
}

/** Opening refuses the directory, names the position, and changes nothing. */
async function expectRefusal(
  files: Record<string, Buffer>,
  where: { file: string; offset?: number; reason?: string },
): Promise<void> {
  const path = directoryWith(files)
  const error = await run(open(path)).ended()
  expect(error).toBeInstanceOf(CorruptLog)
  expect(error).toMatchObject({ file: join(path, where.file) })
  const { offset, reason, remedy } = error as CorruptLog
  if (where.offset !== undefined) expect(offset).toBe(where.offset)
  if (where.reason !== undefined) expect(reason).toContain(where.reason)
  expect(remedy).toContain('Nothing was changed')
  expectUnchanged(path, files)
}

/** Opening cuts the last record off, keeps a backup, reports it once, and then continues. */
async function expectCut(bytes: Buffer, kept = saves.slice(0, 3)): Promise<void> {
  const path = directoryWith({ [FIRST]: bytes })
  const { notices, ...restored } = await reopen(open(path))
  expect(entriesOf(restored.batches)).toEqual(logAfter(kept))
  expect([restored.term, restored.vote]).toEqual([kept.at(-1)!.term, kept.at(-1)!.vote])
  expect(notices).toMatchObject([{ source: 'storage', code: 'torn-tail' }])
  expect(notices[0]!.message).toContain(`${FIRST}.broken`)
  expect(readFileSync(join(path, `${FIRST}.broken`))).toEqual(bytes)

  const node = run(open(path))
  node.save$.next(save(1, 4, 'd', batch(logAfter(kept).length + 1, 4, ['next'])))
  await node.acknowledged(1)
  expect(node.notices).toEqual([])
  node.stop()
  const again = await reopen(open(path))
  expect(entriesOf(again.batches).slice(0, -1)).toEqual(logAfter(kept))
  expect(again.notices).toEqual([])
}

let files: Record<string, Buffer>
let whole: Buffer
let offsets: number[]
beforeAll(async () => {
  files = await logOf()
  whole = files[FIRST]!
  offsets = offsetsOf(whole)
  expect([Object.keys(files), offsets.length]).toEqual([[FIRST], saves.length + 1])
})

describe('a torn tail is cut off', () => {
  it(
    'a torn tail is cut off wherever a file of unknown size ends within the last record [F14]',
    RELEASE,
    async () => {
      const [start, end] = offsets.slice(-2) as [number, number]
      const old = Buffer.from(whole)
      encodeHeader({ ...decodeHeader(whole, FIRST), size: 0 }).copy(old)
      for (let at = start + 1; at < end; at++) await expectCut(old.subarray(0, at))
    },
  )

  it(
    'a torn tail is cut off wherever the preallocated zeros begin within the last record [F14]',
    LONG,
    async () => {
      const [start, end] = offsets.slice(-2) as [number, number]
      for (let at = start + 1; at < end; at++) {
        const bytes = Buffer.from(whole).fill(0, at)
        if (!bytes.subarray(0, end).equals(whole.subarray(0, end))) await expectCut(bytes)
      }
    },
  )

  it('a torn tail is cut off when any one of its sectors did not reach the disk [F14]', async () => {
    const texts = ['\0'.repeat(3000), 'x'.repeat(2000)]
    const last = save(5, 3, 'c', batch(7, 3, texts))
    const bytes = (await logOf([...saves, last]))[FIRST]!
    const [start, end] = offsetsOf(bytes).slice(-2) as [number, number]
    let cut = 0
    for (let sector = Math.floor(start / 512) * 512; sector < end; sector += 512) {
      const torn = Buffer.from(bytes)
      torn.fill(0, Math.max(sector, start), Math.min(sector + 512, end))
      if (torn.equals(bytes)) continue
      await expectCut(torn, saves)
      cut++
    }
    expect(cut).toBeGreaterThan(4)
  })

  it('a torn tail is cut off when one of the two sectors with its header did not reach the disk [F14]', async () => {
    const tail = save(2, 1, 'a', batch(2, 1, ['tail'.repeat(400)]))
    for (let before = 48; before > 0; before -= 8) {
      // The first record ends so that this part of the next header fits into its sector.
      const first = save(1, 1, 'a', batch(1, 1, ['x'.repeat(512 - 48 - 17 - 32 - 4 - 8 - before)]))
      const bytes = (await logOf([first, tail]))[FIRST]!
      const start = offsetsOf(bytes)[1]!
      const seam = SEGMENT_HEADER + 512
      expect(seam - start).toBeGreaterThanOrEqual(before)
      expect(seam - start).toBeLessThan(before + 8)
      await expectCut(Buffer.from(bytes).fill(0, start, seam), [first])
      await expectCut(Buffer.from(bytes).fill(0, seam, seam + 512), [first])
    }
  })

  it('each torn tail leaves a backup of its own', async () => {
    const path = directoryWith({ [FIRST]: Buffer.from(whole).fill(0, offsets[4]! - 1) })
    await reopen(open(path))
    await released(path)
    tearAt(join(path, FIRST), offsets[3]! - 1)
    await reopen(open(path))
    expect(Object.keys(contentOf(path)).filter((name) => name.startsWith(FIRST))).toEqual([
      FIRST,
      `${FIRST}.2.broken`,
      `${FIRST}.broken`,
    ])
  })

  it('a segment that lacks only its preallocated end counts as intact', async () => {
    const path = directoryWith({ [FIRST]: whole.subarray(0, offsets[4]! + 8) })
    const { batches, notices } = await reopen(open(path))
    expect([entriesOf(batches), notices]).toEqual([logAfter(saves), []])
  })
})

describe('damage is refused', () => {
  it('a bit flip anywhere in a middle record is refused [F15] [bug 33]', async () => {
    for (const i of [0, 1, 2]) {
      for (let at = offsets[i]!; at < offsets[i + 1]!; at++) {
        await expectRefusal({ [FIRST]: flipped(whole, at) }, { file: FIRST, offset: offsets[i]! })
      }
    }
  })

  it('a bit flip anywhere in the last record is refused, because it may have been acknowledged [F16]', async () => {
    for (let at = offsets[3]!; at < offsets[4]!; at++) {
      await expectRefusal({ [FIRST]: flipped(whole, at) }, { file: FIRST, offset: offsets[3]! })
    }
  })

  it('a bit flip in a last record with sectors of zeros is refused [F16]', async () => {
    const last = save(5, 3, 'c', batch(7, 3, ['\0'.repeat(3000), 'x']))
    const bytes = (await logOf([...saves, last]))[FIRST]!
    const [start, end] = offsetsOf(bytes).slice(-2) as [number, number]
    for (const at of [start + 100, start + 1500, end - 20]) {
      await expectRefusal({ [FIRST]: flipped(bytes, at) }, { file: FIRST, offset: start })
    }
  })

  it('a last segment that is cut short within or between its records is refused', async () => {
    for (const offset of offsets) {
      for (const at of offset === offsets[4] ? [offset] : [offset, offset + 20, offset + 60]) {
        const where = { file: FIRST, offset, reason: `cut short: it has ${at} of 16384 bytes` }
        await expectRefusal({ [FIRST]: whole.subarray(0, at) }, where)
      }
    }
  })

  it('a later segment that is cut to its header is refused', async () => {
    const all = await logOf([1, 2].map((i) => save(i, 1, 'a', batch(i, 1, ['x'.repeat(9000)]))))
    const cut = { ...all, [SECOND]: all[SECOND]!.subarray(0, SEGMENT_HEADER) }
    await expectRefusal(cut, { file: SECOND, reason: 'cut short' })
  })

  it('a middle record that was overwritten with zeros is refused', async () => {
    const bytes = Buffer.from(whole).fill(0, offsets[1], offsets[2])
    await expectRefusal({ [FIRST]: bytes }, { file: FIRST, offset: offsets[1]! })
  })

  it('damage anywhere in the header of a segment is refused', async () => {
    for (const at of [0, 7, 8, 11, 12, 16, 20, 24, 31, 32, 39, 40, 2000, 4095]) {
      await expectRefusal({ [FIRST]: flipped(whole, at) }, { file: FIRST, offset: 0 })
    }
    await expectRefusal({ [FIRST]: whole.subarray(0, 4000) }, { file: FIRST, offset: 0 })
    await expectRefusal({ [FIRST]: Buffer.alloc(0) }, { file: FIRST, offset: 0 })
  })
})

describe('records in the wrong place are refused [F19]', () => {
  const alike = Array.from({ length: 4 }, (_, i) => save(i + 1, 1, 'a', batch(i + 1, 1, [`${i}`])))

  it("two records in each other's place are refused", async () => {
    const bytes = (await logOf(alike))[FIRST]!
    const [, a, b, c] = offsetsOf(bytes) as [number, number, number, number]
    expect(c - b).toBe(b - a)
    const swapped = Buffer.from(bytes)
    bytes.copy(swapped, a, b, c)
    bytes.copy(swapped, b, a, b)
    const reason = `belongs at offset ${b}`
    await expectRefusal({ [FIRST]: swapped }, { file: FIRST, offset: a, reason })
  })

  it('a record that appears twice is refused', async () => {
    const bytes = (await logOf(alike))[FIRST]!
    const [, a, b] = offsetsOf(bytes) as [number, number, number]
    const doubled = Buffer.from(bytes)
    bytes.copy(doubled, b, a, b)
    await expectRefusal({ [FIRST]: doubled }, { file: FIRST, offset: b })
  })

  it('missing, renamed and foreign segments are refused', async () => {
    const long = Array.from({ length: 12 }, (_, i) =>
      save(i + 1, 1, 'a', batch(i + 1, 1, ['x'.repeat(3000)])),
    )
    const [mine, other] = [await logOf(long), await logOf(long)]
    const [one, two, three] = [FIRST, SECOND, '00000003.log']
    const take = (all: Record<string, Buffer>, from: string, to = from) => ({ [to]: all[from]! })
    const missing = 'the file is missing'
    await expectRefusal(
      { ...mine, ...take(other, two) },
      { file: two, offset: 0, reason: 'another log' },
    )
    await expectRefusal({ ...mine, ...take(mine, one, two) }, { file: two, reason: 'segment 1' })
    await expectRefusal(take(mine, two), { file: one, reason: missing })
    await expectRefusal(
      { ...take(mine, one), ...take(mine, three) },
      { file: two, reason: missing },
    )
  })

  it('a middle segment that ends too early, or within a record, is refused', async () => {
    const long = Array.from({ length: 12 }, (_, i) =>
      save(i + 1, 1, 'a', batch(i + 1, 1, ['x'.repeat(3000)])),
    )
    const all = await logOf(long)
    const bytes = all[FIRST]!
    const start = offsetsOf(bytes).at(-2)!
    const early = { file: FIRST, offset: start, reason: 'missing' }
    await expectRefusal({ ...all, [FIRST]: bytes.subarray(0, start) }, early)
    await expectRefusal({ ...all, [FIRST]: Buffer.from(bytes).fill(0, start) }, early)
    const half = { file: FIRST, offset: start, reason: 'incomplete' }
    await expectRefusal({ ...all, [FIRST]: bytes.subarray(0, start + 600) }, half)
  })
})

describe('a log with an impossible history is refused', () => {
  const logId = 7n
  const written = (...records: [Ballot | undefined, ReturnType<typeof save>][]) => {
    const parts = [encodeHeader({ number: 1, logId, firstSequence: 1 })]
    let offset = SEGMENT_HEADER
    records.forEach(([ballot, save], i) => {
      const bytes = Buffer.alloc(10_000)
      const place = { logId, segment: 1, offset, sequence: i + 1 }
      const length = encodeRecord(bytes, place, ballot, [save])
      parts.push(bytes.subarray(0, length))
      offset += length
    })
    return { [FIRST]: Buffer.concat(parts) }
  }
  const ballot = (term: number, vote?: string): Ballot => ({ term, vote })

  it.each([
    [
      'entries of a later term than the saved one [F17]',
      written([undefined, save(1, 1, 'a', batch(1, 1, ['x']))]),
    ],
    ['a gap [F17]', written([ballot(1), save(1, 1, 'a', batch(5, 1, ['x']))])],
    [
      'a decreasing term [bug 7]',
      written([ballot(2), save(1, 2, 'a')], [ballot(1), save(2, 1, 'a')]),
    ],
    [
      'two votes in a term [bug 69]',
      written([ballot(2, 'a'), save(1, 2, 'a')], [ballot(2, 'b'), save(2, 2, 'b')]),
    ],
  ])('a log with %s is refused', async (_what, log) => {
    await expectRefusal(log, { file: FIRST })
  })

  it('two records with the same number are refused', async () => {
    const log = written([ballot(1), save(1, 1, 'a')], [ballot(2), save(2, 2, 'a')])
    const bytes = log[FIRST]
    const [start, next] = offsetsOf(bytes) as [number, number, number]
    const place = { logId, segment: 1, offset: next, sequence: 1 }
    encodeRecord(bytes.subarray(next), place, ballot(2), [save(2, 2, 'a')])
    expect(start).toBe(SEGMENT_HEADER)
    await expectRefusal(log, {
      file: FIRST,
      offset: next,
      reason: 'found record 1, expected record 2',
    })
  })
})

describe('versions', () => {
  it('a log with an unknown format is refused unread [F11]', async () => {
    const newer = Buffer.from(whole)
    newer.writeUInt32LE(5, 12)
    newer.writeUInt32LE(crc32(newer.subarray(12, SEGMENT_HEADER)), 8)
    const path = directoryWith({ [FIRST]: newer })
    const error = await run(open(path)).ended()
    expect(error).toBeInstanceOf(UnknownFormat)
    expect(error).toMatchObject({ file: join(path, FIRST), version: 5, outcome: 'none' })
    expectUnchanged(path, { [FIRST]: newer })
  })

  it('a directory can be moved to another path', async () => {
    const path = directoryWith(files)
    renameSync(path, `${path}-moved`)
    expect(entriesOf((await reopen(open(`${path}-moved`))).batches)).toEqual(logAfter(saves))
  })
})
