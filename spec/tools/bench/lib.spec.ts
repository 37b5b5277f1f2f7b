import { expect, it, vi } from 'vitest'
import { packed, Reducers } from '../../../tools/bench/suites/lib/reducers.ts'
import { allocated, perSecond } from '../../../tools/bench/timing.ts'

it('three reducers elect a leader, and commit every proposal on all servers', () => {
  const reducers = new Reducers()
  const before = reducers.committed
  for (let i = 0; i < 10; i++) reducers.propose(packed(16))
  expect(reducers.committed).toBe(before + 160)
  expect(reducers.steps).toBeGreaterThan(10 * 5)
})

it('perSecond counts how often a function runs', () => {
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  const rate = perSecond(() => (now += 4), 1)
  clock.mockRestore()
  expect(rate).toBe(250)
})

it('allocated measures the memory that a function allocates, whether it is kept or not', () => {
  const bytes = allocated(() => new Array<number>(1000).fill(1.5), 21)
  expect(bytes).toBeGreaterThan(7_000)
  expect(bytes).toBeLessThan(40_000)
})
