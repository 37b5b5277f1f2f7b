import { describe, expect, it } from 'vitest'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import { MAX_COUNT, skip } from '../../../lib/protocol/batch.ts'
import { contentOf, released } from './directories.ts'
import { faulty, type CallOutcome } from './faulty.ts'
import { batch, reopen, run, save, saveAll } from '../../../extensions/testing/laws/storage/run.ts'
import { directory, open } from './compactedLog.ts'

const behind = 2 + MAX_COUNT
const saves = [
  save(1, 1, 'a', batch(1, 1, ['x'])),
  save(2, 2, 'a', skip(2, 2, MAX_COUNT)),
  save(3, 2, 'a', batch(behind, 2, ['y'.repeat(12_000)])),
  save(4, 2, 'a', batch(behind + 1, 2, ['z'.repeat(12_000)])),
]

const versions = (path: string): number[] =>
  Object.entries(contentOf(path)).flatMap(([name, bytes]) =>
    name.endsWith('.log') ? bytes.readUInt32LE(12) : [],
  )

describe('skipped indexes', () => {
  it.each([
    ['after other entries', saves],
    ['in the first record', [save(1, 2, 'a', ...saves.flatMap(({ batches }) => batches))]],
  ])(
    'skipped indexes are stored, %s, in a segment that earlier versions refuse',
    async (_where, its) => {
      const path = directory()
      const node = run(open(path))
      for (const save of its) {
        node.save$.next(save)
        await node.acknowledged(save.sequence)
      }
      node.stop()
      await released(path)
      expect(versions(path)).toEqual(its.length === 1 ? [4] : [4, 3, 3])
      const { batches } = await reopen(open(path))
      expect(batches.map(({ index, kind, count }) => [index, kind, count])).toEqual([
        [1, 'command', 1],
        [2, 'skip', MAX_COUNT],
        [behind, 'command', 1],
        [behind + 1, 'command', 1],
      ])
      await released(path)
      expect(versions(path)).toEqual(its.length === 1 ? [4] : [4, 3, 3])
    },
  )

  it('skipped indexes can be overwritten from any of them on', async () => {
    const path = directory()
    await saveAll(open(path), [...saves, save(5, 3, 'b', batch(3_000_000_000, 3, ['new']))])
    const { batches } = await reopen(open(path))
    expect(batches.map(({ index, count }) => [index, count])).toEqual([
      [1, 1],
      [2, 2_999_999_998],
      [3_000_000_000, 1],
    ])
  })

  it('a crash while the first skipped index is written leaves a readable log', async () => {
    const fates: CallOutcome[] = ['fails', 'fails after', { writes: [[0, 512]] }]
    for (const fate of fates) {
      for (let fatal = 1; ; fatal++) {
        const path = directory()
        await saveAll(open(path), saves.slice(0, 1))
        const files = faulty((_change, nth) => {
          if (nth < fatal) return 'works'
          return nth === fatal ? fate : 'fails'
        })
        const node = run(fileStorage(files, path, 16 << 10), [{ ...saves[1]!, sequence: 1 }])
        const survived = await node.acknowledged(1).then(
          () => true,
          () => false,
        )
        node.stop()
        const { batches } = await reopen(open(path))
        expect(batches.length).toBeGreaterThanOrEqual(survived ? 2 : 1)
        if (survived) break
      }
    }
  })
})
