import { repeat } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Gauge } from '../../../node/memory/gauge.ts'
import { MemoryWatch, type Reading } from '../../../node/memory/memoryWatch.ts'

const MIB = 2 ** 20

/** In MiB, of a heap of 100 and a container of 1,000. */
interface Moment {
  readonly alive: number
  readonly garbage?: number
  readonly young?: number
  readonly buffers?: number
  readonly runtime?: number
  /** The node's own data. */
  readonly held?: number
  readonly reserve?: number
  readonly growth?: number
  readonly applied?: number | undefined
}

/** Runs a watch beside a process whose memory follows from the second. A collection takes 50 ms. */
function watching(at: (second: number) => Moment, canRefuse = true) {
  vi.useFakeTimers()
  const start = performance.now()
  const now = () => ({ garbage: 0, young: 0, buffers: 0, runtime: 0, applied: 0, ...at(second()) })
  const second = () => (performance.now() - start) / 1000
  const collections = { eager: 0, lazy: 0 }
  let collectedAt = -1
  const closeGaps = vi.fn()
  const gauge: Gauge = {
    limits: { heap: 100 * MIB, container: 1000 * MIB },
    read() {
      const { alive, garbage, young, buffers, runtime } = now()
      const heap = (alive + (second() === collectedAt ? 0 : garbage)) * MIB
      const container = heap + (buffers + runtime) * MIB
      return { heap, young: young * MIB, buffers: buffers * MIB, runtime: runtime * MIB, container }
    },
    async collect(when) {
      collections[when]++
      await new Promise((done) => setTimeout(done, when === 'eager' ? 50 : 1000))
      collectedAt = second()
    },
    closeGaps,
  }
  const watch = new MemoryWatch(gauge, {
    applied: () => now().applied,
    held: () => (now().held ?? 0) * MIB,
    hasApplication: true,
    reserve: () => (now().reserve ?? 0) * MIB,
    growth: () => now().growth ?? 0,
    canRefuse: () => canRefuse,
  })
  const readings: (Reading & { readonly second: number })[] = []
  const running = watch.reading$.subscribe((it) => readings.push({ ...it, second: second() }))
  onTestFinished(() => (running.unsubscribe(), void vi.useRealTimers()))
  const pass = (seconds: number) => vi.advanceTimersByTimeAsync(1000 * seconds)
  return { watch, readings, collections, closeGaps, pass, running }
}

const busy = (second: number) => Math.floor(100 * second)

it.each<[string, (second: number) => Moment, 'calm' | 'high' | 'full']>([
  ['a small state', () => ({ alive: 30, garbage: 30 }), 'calm'],
  ['garbage up to the limit', () => ({ alive: 60, garbage: 35 }), 'calm'],
  ['a peak of 3 s', (s) => ({ alive: s > 2 && s < 5 ? 93 : 40, applied: busy(s) }), 'calm'],
  [
    'a slope of the application, beside writes',
    (s) => ({ alive: s < 4 ? 70 + 6 * s : 40, held: 1, applied: busy(s) }),
    'calm',
  ],
  ['a restore', () => ({ alive: 95, applied: undefined }), 'calm'],
  ['64 % of its heap', () => ({ alive: 64 }), 'calm'],
  ['66 % of its heap', () => ({ alive: 66 }), 'high'],
  ['74 % of its heap', (s) => ({ alive: 74, garbage: 8, applied: busy(s) }), 'high'],
  ['76 % of its heap', () => ({ alive: 76 }), 'full'],
  ['69 % of its container', () => ({ alive: 20, buffers: 670 }), 'calm'],
  ['71 % of its container', () => ({ alive: 20, buffers: 690 }), 'high'],
  ['89 % of its container', () => ({ alive: 20, buffers: 870 }), 'high'],
  ['91 % of its container', () => ({ alive: 20, buffers: 890 }), 'full'],
])('a server with %s is at worst as expected', async (_, at, worst) => {
  const { readings, pass } = watching(at)
  await pass(20)
  const has = (flag: 'isHigh' | 'isFull') => readings.some((it) => it[flag])
  expect(has('isFull') ? 'full' : has('isHigh') ? 'high' : 'calm').toBe(worst)
})

it.each([
  [70, 730, 'heap', 75],
  [70, 780, 'container', 900],
])(
  'with a heap of %i MiB and %i of buffers, the %s is nearer to being full',
  async (alive, buffers, kind, limit) => {
    const { watch, pass } = watching(() => ({ alive, buffers }))
    await pass(1)
    expect(watch.latest).toMatchObject({ kind, limit: limit * MIB })
  },
)

it('a server with room asks for no collection, and looks once a second', async () => {
  const { collections, readings, pass } = watching((s) => ({ alive: 1, applied: busy(s) }))
  await pass(20)
  expect(collections).toEqual({ eager: 0, lazy: 0 })
  expect(readings.length).toBeLessThan(60)
})

it('a state that commands fill is high and then full, without a wait for a peak to pass', async () => {
  const { readings, pass } = watching((s) => ({ alive: 50 + 5 * s, held: 5 * s, applied: busy(s) }))
  await pass(8)
  expect(readings.find((it) => it.isHigh)).toMatchObject({ isFull: false, kind: 'heap' })
  expect(readings.find((it) => it.isFull)!.used / MIB).toBeLessThan(78)
})

it('a server that starts with a full state is full at once', async () => {
  const { watch, pass } = watching(() => ({ alive: 76, held: 50 }))
  await pass(0.1)
  expect(watch.latest.isFull).toBe(true)
})

it('a full server has room within two seconds of a delete, but not at the limit itself', async () => {
  const alive = (s: number) => (s < 10 ? 76 : s < 20 ? 74 : 65)
  const { readings, pass } = watching((s) => ({ alive: alive(s), garbage: 77 - alive(s) }))
  await pass(30)
  expect(Math.floor(readings.findLast((it) => it.isFull)!.second / 2)).toBe(10)
})

it('a server that has nothing to refuse is full only where 0.7 could not restart', async () => {
  const { readings, pass } = watching((s) => ({ alive: s < 20 ? 96 : 98 }), false)
  await pass(30)
  expect(readings.find((it) => it.isFull)!.second).toBeGreaterThan(20)
})

it.each<[string, Partial<Moment>, boolean]>([
  ['has nothing to refuse', {}, false],
  ['restores or replays', { applied: undefined }, true],
])('a server that %s begins no collection for its garbage', async (_, moment, canRefuse) => {
  const at = (s: number) => ({ alive: 60, garbage: 32, young: 16, applied: 1 + busy(s), ...moment })
  const { collections, pass } = watching(at, canRefuse)
  await pass(5)
  expect(collections.eager).toBe(0)
})

it('young objects take room once entries are applied', async () => {
  const { watch, pass } = watching((s) => ({ alive: 40, young: 16, applied: s < 1 ? 0 : 5000 }))
  await pass(0.9)
  expect(watch.latest.room).toBe(35 * MIB)
  await pass(1)
  expect(watch.latest.room).toBe(19 * MIB)
})

it('a measurement waits for a collection only if the garbage is in the way', async () => {
  const { watch, pass } = watching(() => ({ alive: 40, garbage: 20 }))
  const rooms: number[] = []
  for (const wanted of [10, 25])
    watch.measure(wanted * MIB).subscribe(({ room }) => rooms.push(room / MIB))
  expect(rooms).toEqual([15])
  await pass(1)
  expect(rooms).toEqual([15, 35])
})

it.each<[string, (second: number) => number, number, boolean]>([
  ['stays level', () => 85, 2, false],
  ['climbs, and falls after 3 s', (s) => (s < 3 ? 76 + 4 * s : 40), 3, false],
  ['climbs, and stays', (s) => 76 + 4 * Math.min(s, 2), 5, true],
])(
  'a measurement above the limit waits only for memory that climbs: it %s',
  async (_, alive, second, isFull) => {
    const { watch, pass, readings } = watching((s) => ({ alive: alive(s), applied: busy(s) }))
    await pass(2)
    const answers: unknown[] = []
    watch
      .measure(MIB)
      .subscribe((it) => answers.push([Math.floor(readings.at(-1)!.second), it.isFull]))
    await pass(5)
    expect(answers).toEqual([[second, isFull]])
  },
)

it('measurements without a pause leave the program most of its time', async () => {
  const { watch, pass, collections } = watching(() => ({ alive: 74 }))
  const asking = watch
    .measure(5 * MIB)
    .pipe(repeat())
    .subscribe()
  await pass(2)
  asking.unsubscribe()
  expect(collections.eager).toBeGreaterThan(5)
  expect(50 * collections.eager).toBeLessThan(600)
})

it('the room for a snapshot lowers the limit, and does not count as used', async () => {
  const { watch, pass } = watching(() => ({ alive: 45, reserve: 35, held: 50 }))
  await pass(1)
  expect(watch.latest).toMatchObject({ used: 45 * MIB, limit: 40 * MIB, isFull: true })
})

it('objects that may have come since the count lower the room, and make no server full', async () => {
  const { watch, pass } = watching(() => ({ alive: 45, reserve: 20, growth: 1, held: 50 }))
  await pass(20)
  expect(watch.latest).toMatchObject({ limit: 55 * MIB, room: -10 * MIB, isFull: false })
})

it.each<[string, Moment, boolean]>([
  ['a leak in the heap', { alive: 80, held: 5 }, true],
  ['a large state', { alive: 80, held: 40 }, false],
  ['a leak of buffers', { alive: 20, buffers: 600, runtime: 100, held: 100 }, true],
  [
    'a container that Node.js mostly takes',
    { alive: 20, buffers: 200, runtime: 500, held: 100 },
    false,
  ],
  ['a leak in such a container', { alive: 20, buffers: 200, runtime: 500, held: 10 }, true],
])('the application is blamed only for its own memory: %s', async (_, moment, isOwn) => {
  const { watch, pass } = watching(() => moment)
  await pass(20)
  expect(watch.latest).toMatchObject({ isHigh: true, isOwn })
})

it('a peak that has passed adds nothing to the cost of an entry', async () => {
  const at = (s: number) => ({ alive: s > 2 && s < 30 ? 80 : 5, applied: s < 1 ? 0 : 1 })
  const { watch, pass } = watching(at)
  await pass(29)
  expect(watch.latest.perEntry).toBe(75 * MIB)
  await pass(3)
  expect(watch.latest).toMatchObject({ perEntry: 0, isHigh: false, room: 70 * MIB })
})

it('a watch leaves no timer behind', async () => {
  const { running, pass } = watching(() => ({ alive: 95 }))
  await pass(0.01)
  running.unsubscribe()
  await pass(0.1)
  expect(vi.getTimerCount()).toBe(0)
})

it('a server watches the gaps of its heap before its memory is high', async () => {
  const { closeGaps, pass } = watching((s) => ({ alive: 55, applied: busy(s) }))
  await pass(1)
  expect(closeGaps).toHaveBeenCalled()
})
