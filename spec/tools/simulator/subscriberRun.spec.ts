import { expect, it } from 'vitest'
import { simulate } from '../../../tools/simulator/simulate.ts'

it('slow and throwing subscribers get right projections and miss no commit, the same for the same seed', () => {
  const reports = [1, 1, 2, 3, 4, 5].map((seed) =>
    simulate({ subscribers: true, nodes: 3, seed, duration: 1_000 }),
  )
  expect(reports.flatMap(({ violations }) => violations)).toEqual([])
  expect(reports.flatMap(({ faults }) => Object.keys(faults))).toEqual(
    expect.arrayContaining(['slowSubscriber', 'throwingSubscriber', 'restart']),
  )
  expect(reports[0]!.hash).toBe(reports[1]!.hash)
})
