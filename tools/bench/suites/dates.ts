import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import { raft } from 'rxraft'
import { sqlite, type ReadonlyDatabase } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

/** The last one is a form that a command leaves to SQLite. */
const CALLS = [
  'date(at)',
  "datetime(at, '+1 day')",
  "strftime('%Y-%m', at)",
  "date(at, 'weekday 0')",
]

const tableOf = (rows: number): string => `create table visit (at text);
  with recursive n (i) as (select 1 union all select i + 1 from n limit ${rows})
  insert into visit select datetime(1500000000 + 97 * i, 'unixepoch') from n`

/** Milliseconds of processor time for a search that finds no row. */
function search(db: ReadonlyDatabase, call: string): number {
  const before = process.cpuUsage()
  db.all(`select * from visit where ${call} < date('now', '-100 years')`)
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

async function measure(rows: number, runs: number, directory: string): Promise<Result[]> {
  const options = { migrations: [tableOf(rows)], apply: search, query: search }
  const machine = sqlite(join(directory, `${rows}.db`), options)
  const timeouts = { proposeTimeout: 300_000, queryTimeout: 300_000 }
  const node = raft({ id: 'a', machine, storage: memory(), log: false, ...timeouts })
  node.connect()
  const results: Result[] = []
  for (const call of CALLS) {
    const [values, inQuery] = [[] as number[], [] as number[]]
    for (let run = 0; run < runs; run++) {
      inQuery.push(await firstValueFrom(node.query(call)))
      values.push(await node.apply(call))
    }
    const baseline = { name: 'query', values: inQuery }
    const named = { suite: 'dates', case: `${call}, ${rows} rows`, metric: 'cpu', unit: 'ms' }
    results.push(summarize({ ...named, values, baseline, aim: { atMost: 2 } }))
  }
  await node.stop()
  return results
}

export const dates: Suite = {
  name: 'dates',
  about: "SQLite's date functions over many rows in a command, compared with a query",
  notQuick: true,
  run: async ({ runs }, environment, print) => {
    const driver = loadDriver()
    if (!driver.hasClock) {
      print('skipped: it needs Node.js 22.16 or better-sqlite3')
      return []
    }
    print(`driver: ${driver.name}`)
    const directory = mkdtempSync(join(environment.directory, 'dates-'))
    try {
      const all = [
        ...(await measure(100_000, runs, directory)),
        ...(await measure(1_000_000, runs, directory)),
      ]
      print(formatResults(all))
      return all
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  },
}
