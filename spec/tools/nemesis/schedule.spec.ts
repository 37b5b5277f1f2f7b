import { describe, expect, test } from 'vitest'
import { kinds } from '../../../tools/nemesis/kinds.ts'
import { sidesOf } from '../../../tools/nemesis/runFaults.ts'
import { schedule } from '../../../tools/nemesis/schedule.ts'

const MINUTES = 5 * 60_000

describe('the schedule of the faults', () => {
  test('the same seed gives the same schedule', () => {
    expect(schedule(1, 3, MINUTES, kinds)).toEqual(schedule(1, 3, MINUTES, kinds))
    expect(schedule(1, 3, MINUTES, kinds)).not.toEqual(schedule(2, 3, MINUTES, kinds))
  })

  test('every kind of fault occurs about equally often', () => {
    const events = schedule(1, 3, MINUTES, kinds)
    const counts = kinds.map((kind) => events.filter((event) => event.kind === kind).length)
    expect(Math.min(...counts)).toBeGreaterThan(6)
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(4)
  })

  test('faults end in time, start in order, and do not overlap with faults of their own kind', () => {
    for (let seed = 0; seed < 50; seed++) {
      const events = schedule(seed, 5, 60_000, kinds)
      expect(events.map(({ at }) => at)).toEqual(events.map(({ at }) => at).sort((a, b) => a - b))
      for (const { at, duration } of events) expect(at + duration).toBeLessThanOrEqual(60_000)
      for (const kind of kinds) {
        const own = events.filter((event) => event.kind === kind)
        own.slice(1).forEach(({ at }, i) => expect(at).toBeGreaterThanOrEqual(endOf(own[i]!)))
      }
    }
  })

  test('cuts and disk failures affect a minority only', () => {
    for (const { kind, count } of schedule(3, 5, MINUTES, kinds)) {
      expect(count).toBeGreaterThanOrEqual(1)
      if (['cut', 'oneWayCut', 'failingFsync'].includes(kind)) expect(count).toBeLessThanOrEqual(2)
    }
  })

  test('the schedule is empty without kinds of faults', () => {
    expect(schedule(1, 3, MINUTES, [])).toEqual([])
  })
})

const endOf = ({ at, duration }: { at: number; duration: number }): number => at + duration

describe('the victims of a fault', () => {
  const servers = [{ id: 'a' }, { id: 'b' }, { id: 'c' }]
  const drawn = { order: [2, 0, 1], count: 1 }

  test.each([
    ['the leader, when it is aimed at', 'b', true, ['b'], ['c', 'a']],
    ['the first drawn, when it is not', 'b', false, ['c'], ['a', 'b']],
    ['the first drawn, when nobody leads', undefined, true, ['c'], ['a', 'b']],
  ])('%s', (_, leader, atLeader, victims, others) => {
    const sides = sidesOf(servers, leader, { ...drawn, atLeader })
    expect(sides.victims.map(({ id }) => id)).toEqual(victims)
    expect(sides.others.map(({ id }) => id)).toEqual(others)
  })
})
