import { Subject, Subscription } from 'rxjs'
import { describe, expect, it, vi } from 'vitest'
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
    closeGaps: () => undefined,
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
  return { now, gauge, held, waitsAfter }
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

describe('the machine waits before costly commands take more than one of them beyond the ceiling', () => {
  it.each([
    ['one after another', 0, 1, 4],
    ['in one batch', 0, 1000, 4],
    ['in batches of four', 0, 4, 7],
    ['in one batch, after a few cheap ones', 3, 1000, 4],
    ['that each take little', 0, 1000, 0.1],
    ['one after another, after many cheap ones', 5000, 1, 4],
  ])('%s', (_, cheap, batch, cost) => {
    const { now, held } = server(50)
    held.hold()
    for (let left = cheap; left > 0;) left -= held.admit(left)
    for (let count = 1; count > 0; now.time += 2) now.alive += cost * (count = held.admit(batch))
    expect(now.alive).toBeGreaterThanOrEqual(80)
    expect(now.alive).toBeLessThanOrEqual(80 + cost + 1e-6)
  })
})

it('cheap commands need few measurements, however small their batches are', () => {
  const { gauge, held } = server(50)
  const read = vi.spyOn(gauge, 'read')
  held.hold()
  for (let i = 0; i < 10_000; i++) held.admit(1)
  expect(read.mock.calls.length).toBeLessThan(20)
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

describe('a reader outside the node is ended only on proof that it holds up commands', () => {
  /** A server whose readers keep so many per cent each, oldest first. */
  function withReaders(...readers: readonly (readonly ['backup' | 'snapshot', number])[]) {
    const host = server(40)
    const { now, held } = host
    const revoked: number[] = []
    const ends = readers.map(([kind, rows], i) => {
      const end = (): void => {
        release()
        now.alive -= rows
        now.garbage += rows
      }
      const release = held.hold(kind === 'backup' ? () => (revoked.push(i), end()) : undefined)
      return end
    })
    held.admit(Infinity)
    for (const [, rows] of readers) now.alive += rows
    return { ...host, revoked, ends }
  }

  /** The next collection frees nothing, and ends when the returned function is called. */
  function slowCollection(gauge: Gauge): () => void {
    let end: () => void
    vi.spyOn(gauge, 'collect').mockReturnValueOnce(new Promise<void>((resolve) => (end = resolve)))
    return () => end()
  }

  it('so not before they have waited for a while', async () => {
    const { waitsAfter, revoked } = withReaders(['backup', 41])
    expect([await waitsAfter(PATIENCE), revoked]).toEqual([true, []])
    expect([await waitsAfter(100), revoked]).toEqual([false, [0]])
  })

  it.each([
    ['a short snapshot, whose end makes room', 500, 21, []],
    ['a long snapshot, whose end makes room', 5 * PATIENCE, 21, []],
    ['a short snapshot, whose end makes too little', 500, 3, [0]],
    ['a long snapshot, whose end makes too little', 5 * PATIENCE, 3, [0]],
  ])('beside %s', async (_, time, rows, expected) => {
    const { waitsAfter, revoked, ends } = withReaders(['backup', 41 - rows], ['snapshot', rows])
    expect([await waitsAfter(time), revoked]).toEqual([true, []])
    ends[1]!()
    expect([await waitsAfter(PATIENCE), revoked]).toEqual([false, expected])
  })

  it.each([
    ['the older one makes room', 21, [0]],
    ['the older one makes too little', 3, [0, 1]],
  ])('beside another, where %s', async (_, rows, expected) => {
    const { waitsAfter, revoked } = withReaders(['backup', rows], ['backup', 41 - rows])
    expect([await waitsAfter(PATIENCE + 100), revoked]).toEqual([false, expected])
  })

  it('so not after a collection during which a snapshot has ended', async () => {
    const { gauge, waitsAfter, revoked, ends } = withReaders(['backup', 20], ['snapshot', 21])
    const endCollection = slowCollection(gauge)
    await waitsAfter(100)
    ends[1]!()
    endCollection()
    expect([await waitsAfter(2 * PATIENCE), revoked]).toEqual([false, []])
  })

  it('so not after a collection during which commands have made garbage', async () => {
    const { now, gauge, waitsAfter, revoked } = withReaders(['backup', 20])
    const endCollection = slowCollection(gauge)
    now.garbage = 21
    await waitsAfter(100)
    now.garbage = 0
    expect(await waitsAfter(100)).toBe(false)
    now.garbage = 21
    endCollection()
    await Promise.resolve()
    expect([await waitsAfter(2 * PATIENCE), revoked]).toEqual([false, []])
  })

  it('which readers that begin meanwhile do not put off', async () => {
    const { now, held, waitsAfter, revoked } = withReaders(['backup', 41])
    const hash$ = new Subject<void>()
    let hash = Subscription.EMPTY
    while (now.time <= PATIENCE && (await waitsAfter(20))) {
      const next = hash$.pipe(held.during()).subscribe()
      hash.unsubscribe()
      hash = next
    }
    expect(revoked).toEqual([0])
    hash$.complete()
    expect(held.admit(1000)).toBe(1000)
  })
})
