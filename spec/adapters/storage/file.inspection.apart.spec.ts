import fs, { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { inspect, verify } from '../../../adapters/storage/file.ts'
import { mark } from '../../../extensions/testing/laws/storage/chunks.ts'
import { expectUnchanged, tearAt } from './directories.ts'
import { reopen, run } from '../../../extensions/testing/laws/storage/run.ts'
import {
  BYTES,
  FIRST,
  directory,
  directoryWith,
  flipped,
  isSegment,
  madeOnce,
  open,
  segmentsIn,
} from './compactedLog.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const made = madeOnce()

afterEach(() => vi.restoreAllMocks())

describe('inspect and verify', () => {
  it('inspect and verify report the content and change nothing', async () => {
    const path = directoryWith(made.rest)
    const expected = {
      isHeld: false,
      term: 9,
      vote: 'b',
      torn: undefined,
      terms: [{ term: 9 }],
      entries: { last: 30 },
      snapshot: { index: 20, term: 9, members: mark(20, 9).members, size: BYTES.length },
    }
    const inspection = await inspect(path)
    expect(inspection).toMatchObject(expected)
    expect(inspection.segments.map((segment) => segment.file)).toEqual(
      segmentsIn(path).map((name) => join(path, name)),
    )
    expect(await verify(path)).toEqual({ inspection, problems: [] })
    expectUnchanged(path, made.rest)
  })

  it('inspect and verify notice that a node uses the directory', async () => {
    const path = directoryWith(made.rest)
    const node = run(open(path))
    await node.restored()
    expect((await inspect(path)).isHeld).toBe(true)
    node.stop()
    await reopen(open(path))
    await eventually(async () => (await inspect(path)).isHeld === false)
  })

  it('inspect and verify report a torn tail without cutting it off', async () => {
    const last = Object.keys(made.rest).filter(isSegment).at(-1)!
    const { used } = (await inspect(directoryWith(made.rest))).segments.at(-1)!
    const path = directoryWith(made.rest)
    tearAt(join(path, last), used - 9)
    const names = readdirSync(path)
    const { torn } = await inspect(path)
    expect(torn).toMatchObject({ file: join(path, last) })
    expect((await verify(path)).problems).toEqual([])
    expect(readdirSync(path)).toEqual(names)
  })

  it('inspect and verify report what is wrong with a segment', async () => {
    const first = Object.keys(made.rest).find(isSegment)!
    const path = directoryWith({ ...made.rest, [first]: flipped(made.rest[first]!, 4200) })
    const { problems } = await verify(path)
    expect(problems).toMatchObject([{ file: join(path, first), offset: 4096 }])
  })

  it('inspect and verify read again if a node compacts the log meanwhile', async () => {
    for (const tell of [inspect, async (at: string) => (await verify(at)).inspection!]) {
      const path = directoryWith(made.whole)
      const { open } = fs
      vi.spyOn(fs, 'open').mockImplementation((name, ...rest) => {
        if (name === join(path, FIRST)) rmSync(join(path, FIRST), { force: true })
        return open(name, ...rest)
      })
      const { segments, entries } = await tell(path)
      expect(segments[0]!.file).toBe(join(path, '00000002.log'))
      expect(entries!.last).toBe(30)
      vi.restoreAllMocks()
    }
  })

  it('inspect and verify reject if a file cannot be read', async () => {
    const path = directoryWith(made.rest)
    const error = Object.assign(new Error('ENOENT: planted'), { code: 'ENOENT' })
    vi.spyOn(fs, 'open').mockImplementation(() => {
      throw error
    })
    await expect(inspect(path)).rejects.toBe(error)
    await expect(verify(path)).rejects.toBe(error)
  })

  it('inspect and verify reject for a missing directory', async () => {
    await expect(inspect(join(directory(), 'nowhere'))).rejects.toMatchObject({ code: 'ENOENT' })
    await expect(verify(join(directory(), 'nowhere'))).rejects.toMatchObject({ code: 'ENOENT' })
  })
})
