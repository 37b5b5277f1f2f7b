import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { bundle } from '../../../../tools/rig/bundle.ts'
import { startNode } from '../../../../tools/rig/child.ts'
import { forTest } from '../../../support/forTest.ts'
import { LONG, RELEASE } from '../../../support/releaseTier.ts'
import { removeDirectory } from '../../../support/removeDirectory.ts'
import { SHAPES } from './shapes.ts'

const folder = mkdtempSync(join(tmpdir(), 'rxraft-size-'))
afterAll(() => removeDirectory(folder))
const program = await bundle(new URL('sizeProcess.ts', import.meta.url), folder)

/** A compiler in the background, or code that V8 drops between two readings, would count as state. */
const STEADY_HEAP = ['--single-threaded', '--no-flush-bytecode']

type Way = 'start' | 'restore' | 'install'

/** Each task has a process of its own, because V8 would reuse the shapes of the running state. */
function tasksOf(names: readonly string[], scale: number) {
  const directory = mkdtempSync(join(folder, 'data-'))
  return async (task: 'fill' | Way, flags = STEADY_HEAP): Promise<number[]> => {
    const values = [program, directory, task, String(scale), ...names]
    const child = forTest(startNode(['--expose-gc', ...flags, ...values]))
    await child.line(names.length - 1)
    await child.exited
    return child.lines().map(Number)
  }
}

async function expectCompact(
  names: readonly string[],
  scale: number,
  ways: readonly Way[],
): Promise<void> {
  const run = tasksOf(names, scale)
  const running = await run('fill')
  for (const way of ways) {
    const restored = await run(way)
    names.forEach((name, i) => {
      expect(restored[i], `${way}: ${name}`).toBeGreaterThan(100_000)
      expect(restored[i]! / running[i]!, `${way}: ${name}`).toBeLessThan(1.25)
    })
  }
}

describe('a restored state needs at most 1.25 times the running memory', () => {
  it('of a sample', LONG, () =>
    expectCompact(['wide rows in a table', 'jobs with once'], 0.2, ['start']),
  )
  it.for(Object.keys(SHAPES))('of %s', RELEASE, (name) =>
    expectCompact([name], 1, ['start', 'restore', 'install']),
  )
})

/** What a process without a state needs. */
const IDLE_MB = 20

/** V8 can end so tight a heap for its garbage alone, so a server refuses sooner: `spec/e2e/fullHeap` restarts it there. */
const ONLY_LIVE_DATA = ['--no-detect-ineffective-gcs-near-heap-limit', '--no-incremental-marking']

it.for(['wide rows in a table', 'nested rows in an array', 'jobs of addAll', 'schedules'])(
  'the peak of a restore is little more than its result: %s',
  { ...RELEASE },
  async (name) => {
    const run = tasksOf([name], 8)
    const [running] = await run('fill')
    const heap = Math.ceil(IDLE_MB + (1.1 * running!) / 2 ** 20)
    expect(await run('start', [...ONLY_LIVE_DATA, `--max-old-space-size=${heap}`])).toHaveLength(1)
  },
)
