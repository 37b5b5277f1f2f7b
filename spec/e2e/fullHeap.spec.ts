import { expect, it } from 'vitest'
import { compile } from '../../tools/rig/bundle.ts'
import { startNode } from '../../tools/rig/child.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { forTest } from '../support/forTest.ts'
import { LONG, RELEASE } from '../support/releaseTier.ts'
import type { Kind } from './fullHeap/replica.ts'
import { fill, replicas, whenReady, type Running } from './fullHeap/replicas.ts'

const KINDS: readonly Kind[] = [
  'rows',
  'wide rows',
  'rows behind a stuck consumer',
  'rows in arrays',
  'jobs of add',
  'jobs of addAll',
  'jobs of enqueue',
  'schedules',
]

const UNEVEN: readonly Kind[] = [
  'entries of a Map, short ones first',
  'entries of a Map, long ones first',
  'items of an array, short ones first',
  'items of an array, long ones first',
]

/** In MiB. In a container, Node.js gives the heap about as much as the container has. */
interface Limits {
  readonly heap: number
  readonly container?: number
  readonly inThread?: boolean
}

const CONTAINER = { heap: 256, container: 256 }

const TIMEOUT = 1_800_000

const whenAccepted = (replica: Running, kind: Kind, from: number) =>
  eventually(async () => (await replica.call('add', kind, from, 1)).added > 0, 'room again')

const CELLS: readonly (readonly [Limits, Kind])[] = [
  ...[64, 256].flatMap((heap) => [...KINDS, ...UNEVEN].map((kind) => [{ heap }, kind] as const)),
  ...[...UNEVEN, 'rows in arrays' as const].map((kind) => [CONTAINER, kind] as const),
  [{ heap: 64, inThread: true }, 'wide rows'],
]

async function expectWithin(container: number | undefined, all: readonly Running[]): Promise<void> {
  if (container === undefined) return
  for (const it of all) expect(await it.call('peak')).toBeLessThanOrEqual(container)
}

for (const [{ heap, container, inThread }, kind] of CELLS) {
  // Even the cheapest cell takes over a minute of processor time.
  const tier = heap === 64 && kind === 'wide rows' && !inThread ? LONG : RELEASE
  it(
    `three ${container ? 'containers' : 'heaps'} of ${heap} MiB${inThread ? ' in threads' : ''} refuse more ${kind}, restart, replace a disk, and go on after deletes`,
    { ...tier, timeout: TIMEOUT },
    async () => {
      const { start, startAll, processes } = await replicas([heap, heap, heap], inThread, container)
      const first = await startAll()
      if (kind.includes('consumer')) for (const it of first) await it.call('consume')
      const { added, next, refusal } = await fill(first[1]!, kind)
      // Schedules have a lower limit, which leaves room for their jobs.
      const code = kind === 'schedules' ? 'config' : 'no-space'
      expect(refusal).toMatchObject({ code, outcome: 'none' })
      expect(first.map((it) => it.isRunning)).toEqual([true, true, true])
      const shares = await Promise.all(first.map((it) => it.call('share')))
      if (kind !== 'schedules') expect(Math.max(...shares)).toBeGreaterThan(0.5)
      await expectWithin(container, first)

      await Promise.all(first.map((it, i) => it.end(i === 0 ? 'SIGTERM' : 'SIGKILL')))
      const [a, b, old] = (await startAll()) as [Running, Running, Running]
      const count = await a.call('count', kind)
      expect(count).toBeGreaterThanOrEqual(added)

      // The new disk then gets the state as a snapshot.
      for (const it of [a, b]) await it.call('snapshot')
      expect(await a.call('backup')).toBeGreaterThan(count)
      await old.end()
      const c = start(2, 'new')
      await whenReady(c)
      expect(await c.call('count', kind)).toBe(count)

      for (let from = 0; from < count / 5;) from = await b.call('remove', kind, from, 4)
      for (const [i, it] of [a, b, c].entries()) await whenAccepted(it, kind, next + 1000 * i)
      expect([a, b, c].map((it) => it.isRunning)).toEqual([true, true, true])
      await expectWithin(container, [a, b, c])
      expect(processes.report()).not.toMatch(/FATAL|ExperimentalWarning/)
    },
  )
}

it(
  'three containers of 256 MiB go on with rows that are only overwritten',
  { ...RELEASE, timeout: TIMEOUT },
  async () => {
    const all = await (await replicas([256, 256, 256], false, 256)).startAll()
    // The rows take a third of a container, and are written three times.
    for (let row = 0; row < 3 * 900; row += 10)
      await eventually(
        async () => (await all[1]!.call('save', row % 900)) === 'saved',
        'room again',
      )
    expect(await all[0]!.call('count', 'rows')).toBe(900)
    await expectWithin(256, all)
  },
)

it(
  'a follower with a small heap has the others refuse, in its name, and lives',
  { ...RELEASE, timeout: TIMEOUT },
  async () => {
    const { startAll } = await replicas([1024, 1024, 64])
    const [a, b, small] = (await startAll()) as [Running, Running, Running]
    const { refusal, next } = await fill(a, 'wide rows')
    expect(refusal.message).toContain(`${await small.call('id')} is full (its heap)`)
    expect((await b.call('add', 'jobs of add', 0, 1)).refusal).toEqual(refusal)
    expect(small.output()).toContain('short of memory')
    await a.call('remove', 'wide rows', 0, 20)
    await whenAccepted(b, 'wide rows', next)
    expect(small.isRunning).toBe(true)
  },
)

// The most that 0.7 restarts: see docs/internals/memory.md.
it.for([
  [64, 0.92],
  [256, 0.95],
] as const)(
  'a steady program of 0.7 in a heap of %i MiB is never refused at the share %f',
  { ...RELEASE, timeout: TIMEOUT },
  async ([heap, share]) => {
    const program = compile('spec/e2e/fullHeap/steady.ts', { rxraft: 'sources' })
    const args = [program, newDirectory(), String(share * heap * 2 ** 20)]
    const child = forTest(startNode(['--expose-gc', `--max-old-space-size=${heap}`, ...args]))
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    expect(JSON.parse(child.stdout)).toMatchObject({ isFull: false })
    expect(child.stderr).not.toContain('is full')
  },
)
