import { expect, it } from 'vitest'
import { gapCloser } from '../../../node/memory/gaps.ts'

const MIB = 2 ** 20
const YOUNG = 16

// In MiB: the heap's limit, its objects, its gaps at each look, and the gaps at which it is compacted.
it.each<[string, number, number, number[], number[]]>([
  ['has room for its young generation beside the gaps', 256, 150, [2, 40, 80], []],
  ['loses that room to gaps', 64, 40, [2, 6, 8, 9], [9]],
  ['loses it again after a compaction', 64, 40, [2, 9, 2, 6, 9], [9, 9]],
  ['has gaps that no collection closes', 64, 40, [2, 9, 9, 10, 11, 11], [9, 11]],
  ['lacks the room without new gaps', 64, 48, [3, 4, 3, 4], []],
  ['is large, and has few new gaps', 1024, 800, [200, 215, 220], []],
  ['is so full that V8 could end the process for it', 64, 52, [2, 9], []],
])('a heap is compacted only if that makes room: it %s', (_, limit, used, looks, expected) => {
  const compacted: number[] = []
  let gaps = 0
  const closeGaps = gapCloser(limit * MIB, {
    read() {
      const room = limit - used - gaps
      const sizes = { room: room * MIB, gaps: gaps * MIB, capacity: YOUNG * MIB, young: 0 }
      return { ...sizes, isTight: room < YOUNG }
    },
    finish: () => void compacted.push(gaps),
  })
  for (gaps of looks) closeGaps()
  expect(compacted).toEqual(expected)
})
