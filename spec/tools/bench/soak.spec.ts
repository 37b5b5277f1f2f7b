import { describe, expect, it } from 'vitest'
import { memoryResults, handleResults } from '../../../tools/bench/suites/soak.ts'

const looks = (gain: number): number[][] =>
  Array.from({ length: 60 }, (_, i) => [100 + gain * i, 100, 100 + (i % 2)])

describe('the memory results of a soak', () => {
  it('show the growth by linear regression, in MB per minute', () => {
    const found = memoryResults(looks(0.5))
    expect(found.find((result) => result.metric === 'slope')?.median).toBeCloseTo(15)
    const growth = found.filter((result) => result.metric === 'growth')
    expect(growth.map((result) => result.met)).toEqual([false, true, true])
  })

  it('ignore the first half', () => {
    const late = looks(0).map((look, i) => [i < 30 ? i : 100, ...look.slice(1)])
    expect(memoryResults(late).every((result) => result.met !== false)).toBe(true)
  })
})

describe('the handle results of a soak', () => {
  it('count the kinds of handles that have changed', () => {
    const before = [{ Timeout: 2, TCPSocketWrap: 4 }, { Timeout: 2 }, { Timeout: 2 }]
    expect(handleResults(before, before).every(({ met }) => met === true)).toBe(true)
    const after = [{ Timeout: 3, TCPSocketWrap: 4 }, { Timeout: 2, PipeWrap: 1 }, {}]
    expect(handleResults(before, after).map(({ median }) => median)).toEqual([1, 1, 1])
  })
})
