import { Subject } from 'rxjs'
import { expect, it, vi } from 'vitest'
import type { Gauge } from '../../../node/memory/gauge.ts'
import { HeldStates, PATIENCE } from '../../../node/memory/heldStates.ts'

const PERCENT = 40 * 2 ** 20

/** Sizes are per cent of the limits. */
function server(alive: number) {
  const now = { alive, garbage: 0, young: 0, container: 0, time: 0, collections: 0 }
  const gauge: Gauge = {
    limits: { heap: 100 * PERCENT, container: 100 * PERCENT },
    read: () => ({
      heap: (now.alive + now.garbage) * PERCENT,
      young: now.young * PERCENT,
      container: now.container * PERCENT,
      buffers: 0,
      runtime: 0,
    }),
    collect() {
      Object.assign(now, { garbage: 0, collections: now.collections + 1 })
      return Promise.resolve()
    },
  }
  const held = new HeldStates(gauge, { now: () => now.time })
  /** Asks as the machine does, and resolves with whether it still waits after this time. */
  async function waitsAfter(time: number): Promise<boolean> {
    for (const end = now.time + time; now.time < end;) {
      if (held.admit(Infinity) > 0) return false
      now.time += await Promise.resolve(5)
    }
    return true
  }
  return { now, held, waitsAfter }
}

it.each([
  ['old rows that fit', 50, { alive: 79 }, false],
  ['old rows that fill the heap', 50, { alive: 81 }, true],
  ['new rows that are still young', 50, { young: 31 }, true],
  ['old rows that fill the container', 50, { container: 81 }, true],
  ['garbage', 50, { garbage: 40 }, false],
  ['nothing, on a full server', 91, {}, false],
  ['a few old rows, on a full server', 91, { alive: 92 }, false],
  ['more old rows, on a full server', 91, { alive: 94 }, true],
])('whether commands wait for a reader that keeps %s', async (_, before, change, waits) => {
  const { now, held, waitsAfter } = server(before)
  const release = held.hold()
  expect(held.admit(Infinity)).toBeGreaterThan(0)
  Object.assign(now, change)
  expect(await waitsAfter(60_000)).toBe(waits)
  expect(now.collections).toBeLessThanOrEqual(1)
  if (waits) expect(held.isUrgent).toBe(true)
  release()
  expect([held.admit(1000), held.isUrgent]).toEqual([1000, false])
})

it('garbage at the start of a reader does not raise what it may keep', async () => {
  const { now, held, waitsAfter } = server(50)
  now.garbage = 35
  held.hold()
  for (const change of [{}, { garbage: 0 }, { alive: 81 }]) {
    Object.assign(now, change)
    held.admit(Infinity)
  }
  expect(await waitsAfter(1000)).toBe(true)
})

it('a reader outside the node is ended only once it has held up commands for a while', async () => {
  const { now, held, waitsAfter } = server(50)
  const snapshot$ = new Subject<void>()
  snapshot$.pipe(held.during()).subscribe()
  const revoke = vi.fn(() => release())
  const release = held.hold(revoke)
  held.admit(Infinity)
  now.alive = 81
  await waitsAfter(PATIENCE)
  expect(revoke).not.toHaveBeenCalled()
  expect(await waitsAfter(PATIENCE)).toBe(true)
  expect(revoke).toHaveBeenCalledOnce()
  snapshot$.complete()
  expect(held.admit(1)).toBe(1)
})
