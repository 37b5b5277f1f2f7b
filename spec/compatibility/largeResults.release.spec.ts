import { copyFileSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { SHOW_ERRORS, startNode } from '../../tools/rig/child.ts'
import { unreleased } from '../../tools/rig/released.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { forTest } from '../support/forTest.ts'
import { frozen } from '../support/frozen.ts'

const PROGRAM = fileURLToPath(new URL('largeResults.ts', import.meta.url))

describe.each(['a reducer', 'SQLite'])('with %s, 90 MB of results and a heap of 64 MB', (kind) => {
  async function run(
    program: readonly string[],
    data: string,
    ...tasks: string[]
  ): Promise<number> {
    const child = forTest(startNode([...program, data, kind, ...tasks], SHOW_ERRORS))
    expect((await child.exited).code).toBe(0)
    return Number(await child.line(0))
  }

  /** A bundle looks for its driver beside itself. */
  function withDriver(): string {
    const root = newDirectory()
    symlinkSync(resolve('node_modules'), join(root, 'node_modules'), 'junction')
    return root
  }

  async function serverIn(data: string) {
    const program = ['--max-old-space-size=64', await unreleased(PROGRAM, withDriver())]
    return (...tasks: string[]) => run(program, data, ...tasks)
  }

  async function after06(...tasks: string[]) {
    const name = ['large-results', kind.replace('a ', ''), ...tasks].join('-')
    const { directory } = await frozen('0.6', name, async ({ directory, bundle }) => {
      const program = join(withDriver(), 'old.mjs')
      copyFileSync(await bundle(PROGRAM), program)
      await run([program], directory, ...tasks)
    })
    return serverIn(directory)
  }

  it('a server at the level of 0.6 runs, and starts again from its log and from a snapshot', async () => {
    const server = await after06()
    expect([await server('visit'), await server('snapshot'), await server()]).toEqual([
      150, 150, 150,
    ])
  })

  it('a server starts from the snapshot of 0.6', async () => {
    const server = await after06('visit', 'snapshot')
    expect(await server('visit')).toBe(300)
  })

  it('a consumer that is behind gets all results after a restart', async () => {
    const server = await serverIn(newDirectory())
    await server('subscribe', 'visit', 'snapshot')
    expect(await server('consume')).toBe(151)
  })
})
