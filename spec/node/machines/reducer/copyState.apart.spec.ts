import { expect, it } from 'vitest'
import { copyState } from '../../../../lib/support/copyState.ts'
import { collectGarbage } from '../../../support/memory.ts'

function liveHeap(): number {
  collectGarbage()
  return process.memoryUsage().heapUsed
}

it('the copy of a long array holds no text for each index', () => {
  const length = 500_000
  let atLastItem = Infinity
  const last = new Proxy({}, { ownKeys: () => ((atLastItem = liveHeap()), []) })
  const items = [...Array<number>(length).fill(0), last]
  const before = liveHeap()
  expect(copyState(items)).toHaveLength(length + 1)
  // An item takes up to 12 bytes in a growing array, and its index 32 as a text.
  expect((atLastItem - before) / length).toBeLessThan(24)
})
