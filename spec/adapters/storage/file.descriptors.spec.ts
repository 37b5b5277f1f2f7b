import { describe, expect, it } from 'vitest'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import { temporaryDirectories } from './directories.ts'
import { faulty } from './faulty.ts'
import {
  batch,
  entriesOf,
  logAfter,
  reopen,
  run,
  save,
} from '../../../extensions/testing/laws/storage/run.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const directory = temporaryDirectories()
const SEGMENT = 16 << 10

const saves = [1, 2, 3, 4].map((i) => save(i, 1, 'a', batch(i, 1, [`${i}`.repeat(10_000)])))

/** Files that cannot be opened while `isOut`. */
function scarce(code: string) {
  const state = { isOut: false, refusals: 0 }
  const files = faulty(
    (change) => {
      if (!state.isOut || change !== 'open') return 'works'
      state.refusals++
      return 'fails'
    },
    { code },
  )
  return { state, files }
}

describe('without a file descriptor for the next segment', () => {
  it.each(['EMFILE', 'ENFILE'])(
    'the log waits for a file descriptor and acknowledges nothing meanwhile (%s)',
    async (code) => {
      const path = directory()
      const { state, files } = scarce(code)
      const node = run(fileStorage(files, path, SEGMENT))
      node.save$.next(saves[0]!)
      await node.acknowledged(1)

      state.isOut = true
      for (const save of saves.slice(1)) node.save$.next(save)
      await eventually(() => state.refusals >= 3)
      expect(node.saved).toHaveLength(1)
      expect(node.notices.map((notice) => notice.code)).toEqual(['no-descriptor'])

      state.isOut = false
      await node.acknowledged(4)
      expect(node.notices.map((notice) => notice.code)).toEqual([
        'no-descriptor',
        'descriptor-again',
      ])
      node.stop()
      const { batches } = await reopen(fileStorage(files, path, SEGMENT))
      expect(entriesOf(batches)).toEqual(logAfter(saves))
    },
  )

  it('the storage waits for a file descriptor while it opens the log', async () => {
    const { state, files } = scarce('EMFILE')
    state.isOut = true
    const node = run(fileStorage(files, directory(), SEGMENT))
    await eventually(() => state.refusals >= 3)
    state.isOut = false
    expect((await node.restored()).batches).toEqual([])
    node.stop()
  })
})
