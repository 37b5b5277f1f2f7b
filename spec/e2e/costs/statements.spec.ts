import { coordination, sqliteCoordination } from 'rxraft/coordination'
import type { SqliteOptions } from 'rxraft/machine/sqlite'
import { beforeAll, describe, expect, it } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { applierOn, watched } from '../../../tools/rig/jobs/statements.ts'
import { BATCH, workloads } from '../../../tools/rig/jobs/workloads.ts'

/**
 * The SQL statements of one server for each job or schedule, in batches of 256, with those for transactions and hashes.
 * A change that needs more raises its number here, and says why in its commit.
 */
const BOUNDS = {
  'add a job': 0.1,
  'run a job': 2.9,
  'set a schedule': 1.2,
  'first firing': 4.4,
  'run the job of a firing': 4,
  'later firing': 4.4,
}
const ROUNDS = 2

const combined: SqliteOptions<readonly [string, unknown], unknown, never, unknown> = {
  migrations: ['create table own (v)'],
  apply: (db, [, command], context) =>
    coordination.coordination.inDatabase.apply(db, command, context),
}

describe.each([
  ['alone', sqliteCoordination as typeof combined],
  ["in an application's database", combined],
])('coordination %s', (_, options) => {
  const counted: Record<string, number> = {}

  beforeAll(() => {
    const driver = loadDriver()
    let count = 0
    const apply = applierOn(
      watched(driver.connect(':memory:'), () => count++),
      driver,
      options,
    )
    for (const workload of workloads(ROUNDS)) {
      count = 0
      apply(workload)
      counted[workload.name] = count / (ROUNDS * BATCH)
    }
  })

  it.each(Object.entries(BOUNDS))('"%s" costs no more statements than %d', (name, bound) => {
    expect(counted[name]).toBeLessThanOrEqual(bound)
    expect(counted[name]).toBeGreaterThan(bound / 2)
  })
})
