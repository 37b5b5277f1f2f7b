import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { SHOW_ERRORS, startNode } from '../../tools/rig/child.ts'
import { released, unreleased } from '../../tools/rig/released.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { forTest } from '../support/forTest.ts'

const PROGRAM = fileURLToPath(new URL('largeResults.ts', import.meta.url))

describe.each(['a reducer', 'SQLite'])('with %s, 90 MB of results and a heap of 64 MB', (kind) => {
  async function server() {
    const root = newDirectory()
    const [old, data] = [join(root, 'old.mjs'), join(root, 'data')]
    mkdirSync(data, { recursive: true })
    symlinkSync(resolve('node_modules'), join(root, 'node_modules'), 'junction')
    copyFileSync(await released(PROGRAM, '0.6'), old)
    const programs = {
      '0.6': [old],
      today: ['--max-old-space-size=64', await unreleased(PROGRAM, root)],
    }
    return async (release: keyof typeof programs, ...tasks: string[]): Promise<number> => {
      const child = forTest(startNode([...programs[release], data, kind, ...tasks], SHOW_ERRORS))
      expect((await child.exited).code).toBe(0)
      return Number(await child.line(0))
    }
  }

  it('a server runs, and starts again from its log and from a snapshot, which 0.6 reads too', async () => {
    const run = await server()
    // A cluster that this release begins has a level that 0.6 lacks.
    await run('0.6')
    expect(await run('today', 'visit')).toBe(150)
    expect(await run('today', 'snapshot')).toBe(150)
    expect(await run('today')).toBe(150)
    expect(await run('0.6')).toBe(150)
  })

  it('a server starts from the snapshot of 0.6', async () => {
    const run = await server()
    await run('0.6', 'visit', 'snapshot')
    expect(await run('today', 'visit')).toBe(300)
  })

  it('a consumer that is behind gets all results after a restart', async () => {
    const run = await server()
    await run('today', 'subscribe', 'visit', 'snapshot')
    expect(await run('today', 'consume')).toBe(151)
  })
})
