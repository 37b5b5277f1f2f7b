import { expect, it } from 'vitest'
import { reserveOf } from '../../../node/memory/census.ts'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import type { Kind } from './reserveProcess.ts'

/** Just beyond a power of two, where a single `Map` of all objects is half empty. */
const OBJECTS = 2 ** 17 + 100

it.each<Kind>(['an array', 'a Map', 'a Set'])(
  'no step of a snapshot of %s takes more heap than the server keeps free for it',
  async (kind) => {
    const program = compile('spec/node/memory/reserveProcess.ts', { rxraft: 'sources' })
    const flags = ['--expose-gc', '--max-old-space-size=64', '--max-semi-space-size=1']
    const child = forTest(startNode([...flags, program, kind, String(OBJECTS)]))
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    const taken = JSON.parse(child.stdout) as number[]
    // The search for what a snapshot would lose, and the encoder.
    expect(taken.length).toBeGreaterThanOrEqual(2)
    expect(Math.max(...taken)).toBeLessThan(reserveOf({ objects: OBJECTS }, 'container'))
  },
)
