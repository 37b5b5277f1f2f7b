import { describe, expect, it } from 'vitest'
import { startsWithOthers } from '../../../tools/simulator/disk/earlierCluster.ts'
import { isSafeMemberList } from '../../../tools/simulator/members/memberLists.ts'
import { simulate, type Report } from '../../../tools/simulator/simulate.ts'

const runs = (earlier: 'none' | 'confirmed' | 'unconfirmed'): Report[] =>
  Array.from({ length: 12 }, (_, i) =>
    simulate({
      nodes: 3,
      seed: 100 + i,
      duration: 1_500,
      spares: 0,
      earlier,
      trace: true,
      faults: { early: 8 },
    }),
  )

const isTraced = ({ trace }: Report, what: string): boolean =>
  trace!.some((line) => line.includes(what))

describe('a simulated cluster', () => {
  it('a cluster starts although servers crash meanwhile and have different lists of members', () => {
    const reports = runs('none')
    expect(reports.flatMap(({ violations }) => violations)).toEqual([])
    expect(reports.every(({ faults }) => Object.keys(faults).length > 0)).toBe(true)
    expect(reports.some(({ faults }) => faults['otherList']! > 0)).toBe(true)
  })

  it('a server of an earlier cluster is rejected, or the earlier cluster continues', () => {
    const reports = runs('confirmed')
    expect(reports.flatMap(({ violations }) => violations)).toEqual([])
    const refused = reports.filter((report) => isTraced(report, 'c stops: OutsideCluster'))
    expect(refused.length).toBeGreaterThan(0)
    expect(refused.length).toBeLessThan(reports.length)
    const late = reports.filter(({ seed }) => !startsWithOthers(seed))
    expect(late.every((report) => refused.includes(report))).toBe(true)
  })

  it('a server is accepted whose earlier cluster never started', () => {
    const reports = runs('unconfirmed')
    expect(reports.flatMap(({ violations }) => violations)).toEqual([])
    expect(reports.some((report) => isTraced(report, 'c stops: OutsideCluster'))).toBe(false)
  })
})

it('a different list of members creates no second cluster', () => {
  const founders = ['a', 'b', 'c']
  expect(isSafeMemberList(['a', 'b'], founders, false)).toBe(true)
  expect(isSafeMemberList(['a'], founders, false)).toBe(false)
  expect(isSafeMemberList(['a'], founders, true)).toBe(true)
  expect(isSafeMemberList(['a', 'd'], founders, true)).toBe(false)
  expect(isSafeMemberList(['a', 'b', 'c'], ['a', 'b', 'c', 'd'], false)).toBe(false)
})
