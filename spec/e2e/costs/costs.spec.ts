import { beforeAll, describe, expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'
import type { Costs } from './cluster.ts'

/**
 * What a call on a follower, or of a client, may cost the three servers and the client together.
 * Each bound is a tenth above the count, rounded down, for the order
 * of answers that takes the most steps. A change that needs more raises its number here, and says why in its commit.
 */
const BOUNDS: Record<string, Omit<Costs, 'calls'>> = {
  'one write': { messages: 8, fileWrites: 9, wakeUps: 3, timers: 1, steps: 14 },
  '256 writes at once': { messages: 8, fileWrites: 9, wakeUps: 3, timers: 1, steps: 14 },
  'one job': { messages: 17, fileWrites: 19, wakeUps: 6, timers: 3, steps: 28 },
  "a client's write": { messages: 8, fileWrites: 9, wakeUps: 3, timers: 3, steps: 14 },
  "a client's job": { messages: 17, fileWrites: 19, wakeUps: 6, timers: 7, steps: 28 },
}

const directory = temporaryDirectories()
let counted: Record<string, Costs>

beforeAll(async () => {
  const script = compile('spec/e2e/costs/cluster.ts', { rxraft: 'dist' })
  const ports = (await freePorts(4)).map(String)
  // An optimizing compiler inlines functions, whose calls V8 then does not count.
  const child = startNode(['--no-opt', '--no-maglev', script, directory(), ...ports])
  expect(await child.endWithin(110_000), child.output()).toEqual({ code: 0, signal: null })
  counted = JSON.parse(child.stdout) as typeof counted
})

describe.each(Object.entries(BOUNDS))('%s', (call, bounds) => {
  it.each(Object.entries(bounds))('costs no more %s than %i', (name, bound) => {
    const count = counted[call]![name as keyof Costs]
    expect(count).toBeLessThanOrEqual(bound)
    // A counter that has lost sight of its work would pass every bound.
    expect(count).toBeGreaterThan(bound / 2)
  })
})
