import type { Notice } from 'rxraft'
import { replica } from 'rxraft/replica'
import { afterEach, expect, it, vi } from 'vitest'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'

const temporary = temporaryDirectories()
const machine = { initial: 0, apply: (count: number) => [count + 1, count] as const }

afterEach(() => vi.unstubAllEnvs())

it.each([
  ['with `sameHost`', 1, true, {}],
  ['alone in production', 1, false, { NODE_ENV: 'production' }],
  ['alone under pm2', 1, false, { pm_id: '0' }],
  ['alone in a script', 0, false, {}],
])(
  'two starts of a replica %s give %i warnings of a new cluster',
  async (_, count, sameHost, env) => {
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, String(value))
    const directory = temporary()
    const notices: Notice[] = []
    for (let start = 0; start < 2; start++) {
      const node = await replica({ machine, directory, sameHost, log: (it) => notices.push(it) })
      await node.apply(null)
      await node.leave()
    }
    const warning = { level: 'warn', message: expect.stringContaining(directory) as string }
    expect(notices.filter(({ code }) => code === 'new-cluster')).toMatchObject(
      Array(count).fill(warning),
    )
  },
)
