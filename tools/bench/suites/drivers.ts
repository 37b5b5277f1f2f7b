import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { sqliteCoordination } from 'rxraft/coordination'
import type { Database, DriverName, SqliteOptions, SqlValue } from 'rxraft/machine/sqlite'
import {
  loadDriver,
  type Connection,
  type Statement,
} from '../../../adapters/machine/sqlite/drivers.ts'
import { applierOn, watched } from '../../rig/jobs/statements.ts'
import { BATCH, STAMP, workloads, type Workload } from '../../rig/jobs/workloads.ts'
import { drivers } from '../../rig/sqliteDrivers.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const ROUNDS = 20
const ROUNDS_OF_INSERTS = 200
const SETTINGS = `pragma auto_vacuum = incremental; pragma journal_mode = wal; pragma synchronous = normal;
  pragma wal_autocheckpoint = 0; pragma secure_delete = off; pragma cache_size = -8000`

/** The statements of commands and their transactions, without savepoints, hashes and checks. */
const BARE =
  /^(begin|commit|insert into item|(select \S+ from|insert into|delete from) coordination)/

const inserts = {
  migrations: ['create table item (id integer primary key, body not null)'],
  apply: (db: Database, text: string) => db.run('insert into item (body) values (?)', text).changes,
}

function insertsOf(rounds: number): Workload<string>[] {
  const batch = Array.from({ length: BATCH }, (_, i) => ({
    index: i + 2,
    term: 1,
    stamp: STAMP,
    command: 'x'.repeat(100),
  }))
  return [{ name: 'insert', batches: Array.from({ length: rounds }, () => batch) }]
}

type Call = readonly [sql: string, method: 'run' | 'rows', values: readonly SqlValue[]]

function record<C>(
  options: SqliteOptions<C, unknown, never, unknown>,
  all: readonly Workload<C>[],
): Call[][] {
  const driver = loadDriver()
  let calls: Call[] = []
  // Without the flag, the machine does not rewrite queries for libsql.
  const connection = { ...driver.connect(':memory:'), abortsOnInvalidText: false }
  const apply = applierOn(
    watched(connection, (...call) => calls.push(call)),
    driver,
    options,
  )
  return all.map((workload) => {
    calls = []
    apply(workload)
    return calls.filter(([sql]) => BARE.test(sql))
  })
}

function replayerOn(connection: Connection, schema: string) {
  connection.exec(schema)
  const statements: Record<string, Statement> = {}
  return (calls: readonly Call[]): void => {
    for (const [sql, method, values] of calls)
      (statements[sql] ??= connection.prepare(sql))[method](values)
  }
}

function microseconds(work: () => void): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return user + system
}

function measure<C>(
  options: SqliteOptions<C, unknown, never, unknown>,
  all: readonly Workload<C>[],
  { rounds, runs, parent }: { rounds: number; runs: number; parent: string },
): Result[] {
  const calls = record(options, all)
  const runOnce = (name: DriverName) => {
    const driver = loadDriver(name)
    const directory = mkdtempSync(join(parent, 'drivers-'))
    const connections = ['machine', 'bare'].map((file) => driver.connect(join(directory, file)))
    try {
      for (const connection of connections) connection.exec(SETTINGS)
      const apply = applierOn(connections[0]!, driver, options)
      const replay = replayerOn(connections[1]!, options.migrations![0] as string)
      return all.map((workload, i) => ({
        machine: microseconds(() => apply(workload)),
        bare: microseconds(() => replay(calls[i]!)),
      }))
    } finally {
      for (const connection of connections) connection.close()
      rmSync(directory, { recursive: true })
    }
  }
  return drivers.flatMap((driver) => {
    const measured = Array.from({ length: runs }, () => runOnce(driver))
    return all.flatMap(({ name }, i) => {
      if (name === 'prepare') return []
      const of = (side: 'machine' | 'bare') =>
        measured.map((run) => run[i]![side] / (rounds * BATCH))
      const named = { suite: 'drivers', case: `${driver}, ${name}`, metric: 'cpu', unit: 'µs' }
      return [
        summarize({
          ...named,
          values: of('machine'),
          baseline: { name: 'bare', values: of('bare') },
        }),
      ]
    })
  })
}

export const sqliteDrivers: Suite = {
  name: 'drivers',
  about:
    'inserts, jobs and firings in one SQLite machine, compared with the same statements on the bare driver',
  notQuick: true,
  run: ({ runs }, { directory: parent }, print) => {
    const results = [
      ...measure(inserts, insertsOf(ROUNDS_OF_INSERTS), {
        rounds: ROUNDS_OF_INSERTS,
        runs,
        parent,
      }),
      ...measure(sqliteCoordination, workloads(ROUNDS), { rounds: ROUNDS, runs, parent }),
    ]
    print(formatResults(results))
    return Promise.resolve(results)
  },
}
