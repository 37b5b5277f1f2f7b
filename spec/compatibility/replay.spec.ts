import { cpSync, readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { newDirectory } from '../extensions/replica/support.ts'
import * as today from './ledger.ts'
import { frozen } from '../support/frozen.ts'
import { releasesFrom } from '../../tools/rig/released.ts'

const PROGRAM = fileURLToPath(new URL('ledger.ts', import.meta.url))

type Server = ReturnType<typeof today.open>

async function using<T>(server: Server, use: (server: Server) => Promise<T>): Promise<T> {
  try {
    return await use(server)
  } finally {
    await server.stop().catch(() => undefined)
  }
}

describe.each(releasesFrom('0.7'))('sessions, consumers, jobs and versions of %s', (release) => {
  it.each(['a log', 'a snapshot'])('replay from %s as in that release', async (kind) => {
    const hasSnapshot = kind === 'a snapshot'
    function copyOf(directory: string): string {
      const target = newDirectory()
      cpSync(directory, target, { recursive: true })
      return target
    }
    const name = `ledger-${hasSnapshot ? 'snapshot' : 'log'}`
    const { directory, value } = await frozen(release, name, async ({ directory, load }) => {
      const old = await load<typeof today>(PROGRAM)
      await using(old.open(directory, []), ({ ready }) => ready())
      const request = await using(old.open(directory), ({ write }) => write(hasSnapshot))
      const copy = old.open(copyOf(directory))
      return { request, expected: await using(copy, ({ contents }) => contents(request)) }
    })
    const [{ request, expected }, copy] = [value, () => copyOf(directory)]
    expect(readdirSync(directory).some((name) => /snapshot|state-/.test(name))).toBe(hasSnapshot)
    expect(expected).toMatchObject({
      ...{ sum: 827, version: 1, repeated: { result: 807 }, booked: [807, 827] },
      jobs: [1, 7, 0, 7, 20].map((value) => ({ value })),
    })
    expect(await using(today.open(copy()), ({ contents }) => contents(request))).toEqual(expected)
    await expect(using(today.open(copy(), [2]), ({ ready }) => ready())).rejects.toThrow(
      'upgrades: { till: [1] }',
    )
  })
})
