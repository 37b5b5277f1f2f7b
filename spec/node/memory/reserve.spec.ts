import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import type { Kind } from './reserveProcess.ts'

/** Just beyond a power of two, where a single `Map` of all objects is half empty. */
const OBJECTS = 2 ** 17 + 100

/** For each object, as docs/internals/snapshots.md says. */
const ALIVE_BYTES = 44

it.each<Kind>(['an array', 'a Map', 'a Set'])(
  'no step of a snapshot of %s holds more than one list of its objects',
  async (kind) => {
    const program = compile('spec/node/memory/reserveProcess.ts', { rxraft: 'sources' })
    const flags = ['--expose-gc', '--max-old-space-size=64', '--max-semi-space-size=1']
    const child = forTest(startNode([...flags, program, kind, String(OBJECTS)]))
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    const taken = JSON.parse(child.stdout) as number[]
    // The search for what a snapshot would lose, and the encoder.
    expect(taken.length).toBeGreaterThanOrEqual(2)
    expect(Math.max(...taken)).toBeLessThan(ALIVE_BYTES * OBJECTS)
  },
)

it.each([
  [70_000, 400],
  [140_000, 400],
  [200_000, 400],
  [280_000, 100],
  [530_000, 0],
])(
  'a full container has room for the garbage of a snapshot of %i rows with %i letters',
  async (rows, letters) => {
    const program = compile('spec/node/memory/garbageProcess.ts', { rxraft: 'sources' })
    // V8 need not collect while its heap has room, and knows nothing of the container's.
    const heap = ['--max-old-space-size=1024', '--initial-old-space-size=1024']
    // Otherwise dead buffers still count after `gc()`.
    const sweeping = '--no-concurrent-array-buffer-sweeping'
    const flags = ['--expose-gc', '--max-semi-space-size=2', sweeping, ...heap]
    const child = forTest(startNode([...flags, program, String(rows), String(letters)]))
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    const [search, encoder] = JSON.parse(child.stdout) as [number, number]
    expect(encoder).toBeGreaterThan(search)
    // The rest is for commands under way.
    expect(encoder).toBeLessThan(0.94)
  },
)
