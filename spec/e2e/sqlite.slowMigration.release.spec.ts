import { once } from 'node:events'
import { expect, it } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { startNode, WITH_CHANNEL } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

const newDirectory = temporaryDirectories()
const ms = Number(process.env.MIGRATION_MS ?? 1_500)
const ids = ['a', 'b', 'c']

it.each(['main', 'worker'])(
  'a migration that outlasts the election timeout commits in the %s thread',
  async (thread) => {
    const directory = newDirectory()
    const peers = Object.fromEntries(
      (await freePorts(3)).map((port, i) => [ids[i]!, `127.0.0.1:${port}`]),
    )
    async function run(version: number): Promise<unknown[]> {
      const servers = ids.map((id) => {
        const settings = JSON.stringify({ id, peers, directory, version, thread, ms })
        return forTest(startNode(['spec/e2e/slowMigration/server.js', settings], WITH_CHANNEL))
      })
      const reports = await Promise.all(
        servers.map(({ process }) =>
          Promise.race([once(process, 'message'), once(process, 'exit')]),
        ),
      )
      await Promise.all(servers.map((server) => server.end()))
      return reports.map(([rows]: unknown[]) => rows)
    }
    await run(1)
    expect(await run(2)).toEqual(ids.map(() => [{ body: 1, author: null }]))
  },
  120_000 + 3 * ms,
)
