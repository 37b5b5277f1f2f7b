import { fork } from 'node:child_process'
import { once } from 'node:events'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'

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
      const servers = ids.map((id) =>
        fork(
          new URL('slowMigration/server.js', import.meta.url),
          [JSON.stringify({ id, peers, directory, version, thread, ms })],
          { execArgv: [] },
        ),
      )
      const exits = servers.map((server) => once(server, 'exit'))
      const kill = async (): Promise<void> => {
        for (const server of servers) server.kill('SIGKILL')
        await Promise.all(exits)
      }
      onTestFinished(kill)
      const reports = await Promise.all(
        servers.map((server, i) => Promise.race([once(server, 'message'), exits[i]!])),
      )
      await kill()
      return reports.map(([rows]: unknown[]) => rows)
    }
    await run(1)
    expect(await run(2)).toEqual(ids.map(() => [{ body: 1, author: null }]))
  },
  120_000 + 3 * ms,
)
