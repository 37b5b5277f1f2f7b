import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { buffer } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import fc from 'fast-check'
import { lastValueFrom } from 'rxjs'
import { CommandFailed, raft, restoreCluster, UpgradeRefused } from 'rxraft'
import { existingDatabase, type Database, type SqliteContext } from 'rxraft/machine/sqlite'
import type * as entry from 'rxraft/machine/sqlite'
import { expect, it } from 'vitest'
import { application } from '../adapters/machine/generated.ts'
import { contentsOf, plainSqlite } from '../adapters/machine/plain.ts'
import {
  startAll,
  threeServers,
  upgrade,
  type Release,
  type Server,
} from '../adapters/machine/servers.ts'
import { drivers, temporaryPath } from '../adapters/machine/support.ts'

const CASES = Number(process.env.SQLITE_RUNS ?? 3)

/** Where a command ran, and whether it took effect. */
interface Verdict {
  readonly index: number
  readonly version: number
  readonly isDone: boolean
}

const apply = (db: Database, sql: string, { index, version }: SqliteContext): Verdict => {
  try {
    db.exec(sql)
    return { index, version, isDone: true }
  } catch (cause) {
    throw new Error(JSON.stringify({ index, version, isDone: false }), { cause })
  }
}

const query = (db: Pick<Database, 'values'>, sql: string) => db.values(sql)

/** A worker thread needs a module, and the built package. */
const inWorker = ((path: string, { driver, migrations }: Release) => {
  const module = `${path}.${migrations!.length}.mjs`
  const data = `{ driver, migrations } = ${JSON.stringify({ driver, migrations })}`
  writeFileSync(module, `export const ${data}, apply = ${String(apply)}, query = ${String(query)}`)
  const built = createRequire(import.meta.url)('rxraft/machine/sqlite') as typeof entry
  return built.sqlite(path, pathToFileURL(module))
}) as unknown as typeof entry.sqlite

const releaseOf = (...migrations: string[]): Release => ({
  migrations,
  apply,
  query,
  settings: { electionTimeout: [50, 100], heartbeat: 10, fingerprintEntries: 8 },
  ...(process.env.SQLITE_THREAD === 'worker' && { library: { raft, sqlite: inWorker } }),
})

/** Sends all commands at once, and returns them in the order of the log. */
async function send({ node }: Server, commands: readonly string[]) {
  const verdictOf = (error: unknown): unknown => {
    if (!(error instanceof CommandFailed)) throw error
    return JSON.parse((error.cause as Error).message)
  }
  const sent = commands.map(async (sql) => ({
    sql,
    ...((await node.apply(sql).catch(verdictOf)) as Verdict),
  }))
  return (await Promise.all(sent)).sort((a, b) => a.index - b.index)
}

it.each(drivers)(
  'generated applications equal plain SQLite after a move, a rebuild under crashes, and a restore, with %s',
  async (driver) => {
    const faults = fc.tuple(...[0, 1, 2].map(() => fc.constantFrom('crash', 'crash', 'loss')))
    const property = fc.asyncProperty(
      application(6),
      fc.constantFrom('file', 'dump'),
      faults,
      async ({ schema, rows, rebuild, commands }, source, faults) => {
        const [file, dump] = [temporaryPath(), temporaryPath()]
        const plain = plainSqlite(file, driver)
        const [old, next] = [releaseOf(schema), releaseOf(schema, rebuild)]
        const bursts = [...commands]
        let servers = threeServers(driver)

        const begin = async (release: Release, from: object): Promise<void> => {
          const same = { members: ['a', 'b', 'c'], at: new Date(), ...from }
          for (const { id, storage } of servers)
            await restoreCluster(storage, { ...same, id } as never)
          await startAll(servers, release)
          await Promise.all(servers.map(({ node }) => node.ready()))
        }
        const replay = (sent: Awaited<ReturnType<typeof send>>): void => {
          for (const { sql, isDone } of sent) expect(plain.attempt(sql), sql).toBe(isDone)
        }
        const expectLikePlain = async (): Promise<void> => {
          const expected = await plain.contents({ withRowIds: true })
          const sums = new Set<unknown>()
          for (const server of servers) {
            const select = (sql: string) => server.select(sql) as Promise<unknown[][]>
            expect(await contentsOf(select, { withRowIds: true })).toEqual(expected)
            sums.add(await server.changeSum())
          }
          expect(sums.size).toBe(1)
          expect(await lastValueFrom(servers[0].node.verify())).toMatchObject({ isEqual: true })
        }
        const stopAll = () => Promise.all(servers.map((server) => server.stop()))

        try {
          plain.exec(schema)
          const kept = rows.filter((sql) => plain.attempt(sql))
          writeFileSync(dump, `pragma foreign_keys = on; ${[schema, ...kept].join(';\n')}`)
          const path = source === 'file' ? file : dump
          await begin(old, { database: existingDatabase(path, { migrations: 1, driver }) })

          for (const [i, server] of servers.entries()) {
            const sending = send(servers[(i + 1) % 3]!, bursts.pop()!)
            await server.node.apply('')
            await server.crash()
            if (faults[i] === 'loss') server.removeDatabase()
            await server.start(next)
            replay(await sending)
            await server.node.ready()
          }

          const upgrading = upgrade(servers).catch((error: unknown) => {
            if (!(error instanceof UpgradeRefused)) throw error
            return 1
          })
          const [sent, version] = await Promise.all([send(servers[0], bursts.pop()!), upgrading])
          // A refusal has no index, so plain SQLite must refuse at some point of the burst.
          const verdicts = [plain.rebuild(rebuild, 'rollback')]
          for (const command of sent.filter((command) => command.version === 1)) {
            replay([command])
            verdicts.push(plain.rebuild(rebuild, 'rollback'))
          }
          if (version === 2) expect(plain.rebuild(rebuild)).toBe(true)
          else expect(verdicts).toContain(false)
          replay(sent.filter((command) => command.version === 2))
          replay(await send(servers[1], bursts.pop()!))
          await expectLikePlain()

          const backup = [await buffer(servers[2].node.backup())]
          await stopAll()
          servers = threeServers(driver)
          await begin(next, { backup })
          replay(await send(servers[2], bursts.pop()!))
          await expectLikePlain()
        } finally {
          await stopAll()
          plain.close()
        }
      },
    )
    await fc.assert(property, { numRuns: CASES, endOnFailure: true })
  },
  CASES * 60_000,
)
