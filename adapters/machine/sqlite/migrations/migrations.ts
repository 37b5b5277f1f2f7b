import { createHash } from 'node:crypto'
import { ConfigError } from '../../../../lib/protocol/errors.ts'
import type { DurableUpgrade } from '../../../../lib/types/durableMachine.ts'
import type { Connection } from '../drivers.ts'
import { ConstraintViolated } from '../errors.ts'
import { earlierText, fileOf, priorText, refusalOf, withDownPart } from './migrationText.ts'
import type { Parsed } from '../statements/parse.ts'
import { hasRandomRowIds } from '../statements/rules.ts'
import { statementsOf } from '../statements/tokens.ts'
import type { Migration } from '../types.ts'

/** The rules apply only when a migration runs: the data may have it already. */
export function checkMigrations(migrations: unknown): void {
  if (!Array.isArray(migrations))
    throw new ConfigError('migrations', migrations, 'an array, such as migrationsIn(folder)')
  for (const [i, migration] of migrations.entries()) {
    if (typeof migration !== 'string' && typeof migration !== 'function')
      throw new ConfigError(`migrations[${i}]`, migration, 'a string of SQL, or a function')
  }
}

export const nameOf = (migration: Migration, version: number): string =>
  (typeof migration === 'string' ? fileOf(migration) : undefined) ?? String(version)

/** A migration that an earlier release ran in another way has several hashes, so that the log says which way counts. */
export function traitsOf(migrations: readonly Migration[]) {
  const hashOf = (migration: Migration): string => {
    const isRefused = typeof migration === 'string' && statementsOf(migration).some(hasRandomRowIds)
    return hashMigration(migration) + (isRefused ? '!' : '')
  }
  return {
    versionHashes: migrations.map(hashOf),
    priorUpgrades: migrations.map((migration) => {
      const prior = wayOf(migration, { isPrior: true })
      const isRefused = typeof prior === 'string' && refusalOf(prior) !== undefined
      return { hash: hashOf(prior), isRefused }
    }),
    earlierHashes: migrations.map((migration) => hashOf(wayOf(migration, { isEarlier: true }))),
    formerHashes: migrations.map((migration) =>
      hashMigration(wayOf(migration, { isFormer: true })),
    ),
    versionNames: migrations.map((migration, i) => nameOf(migration, i + 1)),
  }
}

/** The migration as this entry runs it. */
export function wayOf(
  migration: Migration,
  { isPrior, isEarlier, isFormer }: Pick<DurableUpgrade, 'isPrior' | 'isEarlier' | 'isFormer'>,
): Migration {
  if (typeof migration !== 'string') return migration
  if (isFormer) return withDownPart(migration)
  if (isEarlier) return earlierText(migration)
  return isPrior ? priorText(migration) : migration
}

const shortHash = (text: string): string =>
  createHash('sha256').update(text).digest('hex').slice(0, 12)

/** Ignores comments, spaces and the case of words. Databases record it: never change it. */
export function hashMigration(migration: Migration): string {
  if (typeof migration !== 'string') return `~${shortHash(String(migration))}`
  const statements = statementsOf(migration).map((tokens) =>
    tokens.map(({ kind, text, start, end }) =>
      kind === 'word' ? text : migration.slice(start, end),
    ),
  )
  return shortHash(JSON.stringify(statements))
}

/** With foreign keys on, `drop table` deletes the rows that refer to the table. */
export function dropsParent(connection: Connection, { drops }: Parsed): boolean {
  if (drops === undefined) return false
  const sql = `select k."table" from sqlite_schema s, pragma_foreign_key_list(s.name) k where s.type = 'table'`
  const letters = (name: unknown) => String(name).toLowerCase().replace(/["'`]/g, '')
  return connection
    .prepare(sql)
    .rows([])
    .some(([parent]) => letters(parent) === letters(drops))
}

export function checkForeignKeys(connection: Connection): void {
  const sql = 'select "table", parent from pragma_foreign_key_check limit 1'
  const [table, parent] = (connection.prepare(sql).rows([])[0] ?? []) as string[]
  if (table === undefined) return
  throw new ConstraintViolated(
    `FOREIGN KEY constraint failed: a row of ${table} refers to no row of ${parent!}. ` +
      'Nothing cascades in an upgrade that rebuilds a table, so upgrade one version at a time, or delete or update such rows in the migration that rebuilds',
  )
}
