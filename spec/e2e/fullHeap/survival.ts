import { expect, it } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { LONG, RELEASE } from '../../support/releaseTier.ts'
import type { Kind } from './replica.ts'
import { fill, replicas, whenReady, type Running } from './replicas.ts'

export const KINDS: readonly Kind[] = [
  'rows',
  'wide rows',
  'rows behind a stuck consumer',
  'rows in arrays',
  'jobs of add',
  'jobs of addAll',
  'jobs of enqueue',
  'schedules',
]

export const UNEVEN: readonly Kind[] = [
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

export const TIMEOUT = 1_800_000

export const whenAccepted = (replica: Running, kind: Kind, from: number) =>
  eventually(async () => (await replica.call('add', kind, from, 1)).added > 0, 'room again')

export async function expectWithin(
  container: number | undefined,
  all: readonly Running[],
): Promise<void> {
  if (container === undefined) return
  for (const it of all) expect(await it.call('peak')).toBeLessThanOrEqual(container)
}

export function itSurvivesBeingFull({ heap, container, inThread }: Limits, kind: Kind): void {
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
