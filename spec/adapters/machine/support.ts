import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { DurableMachine, DurableResult, DurableSnapshot, DurableUpgrade } from 'rxraft'
import {
  sqlite,
  type Database,
  type DriverName,
  type Migration,
  type ReadonlyDatabase,
  type SqlValue,
} from 'rxraft/machine/sqlite'
import { onTestFinished } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { claim, Writer } from '../../../adapters/machine/sqlite/writer.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'

export { drivers } from '../../../tools/rig/sqliteDrivers.ts'

export function temporaryPath(): string {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-sqlite-'))
  onTestFinished(() => removeDirectory(directory))
  return join(directory, 'test.db')
}

export function folderWith(files: Record<string, string | Buffer>): string {
  const folder = dirname(temporaryPath())
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
  return folder
}

export type Command = (db: Database) => unknown

export const entriesOf = <C>(commands: readonly C[]) =>
  commands.map((command, i) => ({ index: i + 1, term: 1, command }))

export const valueOf = (result: DurableResult<unknown>): unknown =>
  result.ok ? result.result : result.error

export const TABLE = 'create table t (id integer primary key, v)'

/** Opens a machine whose commands and queries are functions. */
export async function opened(
  driver: DriverName,
  path = temporaryPath(),
  migrations: Migration[] = [],
) {
  const machine = sqlite(path, {
    driver,
    migrations,
    apply: (db, command: Command) => command(db),
    query: (db, query: (db: ReadonlyDatabase) => unknown) => query(db),
  })
  const rows = await machine.open()
  onTestFinished(async () => machine.close())
  const transact = async (...commands: (Command | string)[]): Promise<unknown[]> => {
    const functions = commands.map((command): Command =>
      typeof command === 'string' ? (db) => db.exec(command) : command,
    )
    const results = await machine.apply(entriesOf(functions))
    await machine.commit([])
    return results.map(valueOf)
  }
  const select = async (sql: string) => await machine.query!((db) => db.all(sql))
  const ids = async () =>
    ((await select('select id from t order by id')) as { id: number }[]).map(({ id }) => id)
  return { machine, path, rows, transact, select, ids }
}

export const STAMPED: DurableUpgrade = {
  index: 1,
  term: 1,
  stamp: { now: 1e12 + 500, seed: 'ab'.repeat(16) },
}

/** A writer without files, whose entries have a stamp. */
export function inMemory(name: DriverName, migrations: Migration[] = [], seal = 0) {
  const driver = loadDriver(name)
  const connection = driver.connect(':memory:')
  claim(connection, 'memory')
  const options = { migrations, apply: (db: Database, command: Command) => command(db) }
  const writer = new Writer(connection, 'memory', options, driver)
  const apply = (...commands: Command[]) => {
    const entries = entriesOf(commands).map((entry) => ({ ...STAMPED, ...entry }))
    const context = { version: migrations.length, seal, decode: (i: number) => commands[i]! }
    return writer.apply(entries, seal === 0 ? undefined : context).map(valueOf)
  }
  const run = (sql: string, ...values: SqlValue[]) => apply((db) => db.values(sql, ...values))[0]
  return { writer, apply, run }
}

export async function stageAll(
  snapshot: DurableSnapshot,
  target: Pick<DurableMachine<never, unknown>, 'stage'>,
  chunkBytes = 4099,
): Promise<void> {
  for (let at = 0; at < snapshot.size; at += chunkBytes) {
    await target.stage(await snapshot.read(at, Math.min(chunkBytes, snapshot.size - at)), at)
  }
}

export const NOTES = new URL('./notes.js', import.meta.url)

export const SAMPLES = {
  commands: ['a', 'a', Uint8Array.of(1)],
  queries: ['select * from note order by id'],
}
