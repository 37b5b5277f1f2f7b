import { Subject } from 'rxjs'
import { expect, it } from 'vitest'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { growthSince, takeCensus, type Dated } from '../../../node/memory/census.ts'
import type { Reading } from '../../../node/memory/memoryWatch.ts'

const COUNTED: Dated = { objects: 10, objectBytes: 100, bytes: undefined, heap: 500, applied: 7 }

it.each<[string, Partial<Dated>, number, number, number]>([
  ['has gained as much as they took', {}, 600, 8, 1],
  ['has shrunk', {}, 400, 8, 0],
  ['has grown without a command', {}, 600, 7, 0],
  ['has grown beside no objects', { objects: 0, objectBytes: 0 }, 600, 8, 0],
  ['has grown far beyond a few objects', { objectBytes: 1 }, 600, 8, 40],
])('the objects of a state may have grown if the heap %s', (_, census, heap, applied, growth) => {
  expect(growthSince({ ...COUNTED, ...census }, heap, applied)).toBe(growth)
})

/** Returns the readings at which a count began. A count takes 10 ms, and a reading comes every 20 ms. */
function counted(readings: readonly Partial<Reading>[], { rests }: { rests: boolean }): number[] {
  const clock = new VirtualClock()
  let [applied, busy] = [0, 0]
  const now = () => clock.now() + busy
  const work = { ownKeys: () => ((busy += rests ? 10 : 0), []) }
  const of = { machine: {}, state: () => new Proxy({}, work), applied: () => applied }
  const scheduler = { now, schedule: clock.schedule.bind(clock) }
  const [reading$, heaps] = [new Subject<Reading>(), [] as number[]]
  reading$.pipe(takeCensus(of, scheduler, ({ heap }) => heaps.push(heap))).subscribe()
  for (const it of readings) {
    const { used = 0 } = it
    const usual = { size: 1600, heap: used, room: 1400 - used, reserve: 0, uncounted: 0 }
    applied++
    reading$.next({ ...usual, isHigh: false, ...it } as Reading)
    clock.runUntil(clock.now() + 20)
  }
  return heaps
}

it('a small state is counted whenever the memory has doubled, and a large one at each step', () => {
  const readings = [50, 100, 150, 200, 390, 400, 540, 550, 560].map((used) => ({ used }))
  expect(counted(readings, { rests: false })).toEqual([100, 200, 400, 540, 560])
})

it.each([
  ['little of the room', { uncounted: 300, room: 400 }, [600]],
  ['half of the room', { uncounted: 401, room: 400 }, [600, 700]],
  ['the last bytes', { uncounted: 10, room: 5 }, [600]],
])('a count rests unless what is uncounted takes much: %s', (_, doubt, heaps) => {
  expect(counted([{ used: 600 }, { used: 700, ...doubt }], { rests: true })).toEqual(heaps)
})
