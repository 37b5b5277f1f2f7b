import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import { forTest } from '../../support/forTest.ts'
import { RELEASE } from '../../support/releaseTier.ts'
import { fill, replicas, type Running } from './replicas.ts'
import { TIMEOUT, whenAccepted } from './survival.ts'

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
