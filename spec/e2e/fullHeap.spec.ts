import { expect, it } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { releaseUnless } from '../support/releaseTier.ts'
import type { Kind } from './fullHeap/replica.ts'
import { fill, replicas, type Running } from './fullHeap/replicas.ts'

const KINDS: readonly Kind[] = [
  'rows',
  'wide rows',
  'rows behind a stuck consumer',
  'jobs of add',
  'jobs of addAll',
  'jobs of enqueue',
  'schedules',
]

const TIMEOUT = 1_800_000

const whenAccepted = (replica: Running, kind: Kind, from: number) =>
  eventually(async () => (await replica.call('add', kind, from, 1)).added > 0, 'room again')

for (const heap of [64, 256]) {
  for (const kind of KINDS) {
    it(
      `three heaps of ${heap} MiB refuse more ${kind}, restart, replace a disk, and go on after deletes`,
      { ...releaseUnless(heap === 64 && kind === 'wide rows'), timeout: TIMEOUT },
      async () => {
        const { start, startAll, processes } = await replicas([heap, heap, heap])
        const first = await startAll()
        if (kind.includes('consumer')) for (const it of first) await it.call('consume')
        const { added, next, refusal } = await fill(first[1]!, kind)
        console.log('DEBUG', kind, added, refusal, await Promise.all(first.map((it) => it.call('memory'))), new Date())
        // Schedules have a lower limit, which leaves room for their jobs.
        const code = kind === 'schedules' ? 'config' : 'no-space'
        expect(refusal).toMatchObject({ code, outcome: 'none' })
        expect(first.map((it) => it.isRunning)).toEqual([true, true, true])

        await Promise.all(first.map((it, i) => it.end(i === 0 ? 'SIGTERM' : 'SIGKILL')))
        const [a, b, old] = (await startAll()) as [Running, Running, Running]
        const count = await a.call('count', kind)
        expect(count).toBeGreaterThanOrEqual(added)
        console.log('DEBUG restarted', await a.call('memory'), new Date())

        await old.end()
        const c = start(2, 'new')
        await c.call('ready')
        expect(await c.call('count', kind)).toBe(count)
        console.log('DEBUG replaced', await c.call('memory'), new Date())

        for (let from = 0; from < count / 5; ) from = await b.call('remove', kind, from, 4)
        for (const [i, it] of [a, b, c].entries()) await whenAccepted(it, kind, next + 1000 * i)
        expect([a, b, c].map((it) => it.isRunning)).toEqual([true, true, true])
        expect(processes.report()).not.toMatch(/FATAL|ExperimentalWarning/)
        console.log('DEBUG', processes.report(), new Date())
      },
    )
  }
}

it(
  'a follower with a small heap has the others refuse, in its name, and lives',
  { ...releaseUnless(false), timeout: TIMEOUT },
  async () => {
    const { startAll } = await replicas([1024, 1024, 64])
    const [a, b, small] = (await startAll()) as [Running, Running, Running]
    const { refusal, next } = await fill(a, 'wide rows')
    expect(refusal.message).toContain(`${await small.call('ready')} is full (its heap)`)
    expect((await b.call('add', 'jobs of add', 0, 1)).refusal).toEqual(refusal)
    expect(small.output()).toMatch(/short of memory.*the largest is the table/)
    await a.call('remove', 'wide rows', 0, 20)
    await whenAccepted(b, 'wide rows', next)
    expect(small.isRunning).toBe(true)
  },
)
