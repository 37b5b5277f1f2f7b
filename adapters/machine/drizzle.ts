// The entry of 'rxraft/machine/drizzle'. It uses the public package only: see `BOTH_FORMATS` in `tools/build/entries.ts`.

import {
  createTableRelationsHelpers,
  DefaultLogger,
  extractTablesRelationalConfig,
  type DrizzleConfig,
} from 'drizzle-orm'
import { BaseSQLiteDatabase } from 'drizzle-orm/sqlite-core'
import { ConfigError } from 'rxraft'
import { optionCheck } from 'rxraft/internal'
import type { Database, ReadonlyDatabase } from 'rxraft/machine/sqlite'
import { DeterministicDialect } from './drizzle/dialect.ts'
import { createSession } from './drizzle/session.ts'

/** Drizzle with synchronous calls: end each statement with `run()`, `get()`, `all()` or `sync()`. */
export type DrizzleDatabase<Schema extends Record<string, unknown> = Record<string, never>> =
  BaseSQLiteDatabase<'sync', { readonly changes: number }, Schema>

/** The options of Drizzle, without its cache. */
export type DrizzleOptions<Schema extends Record<string, unknown> = Record<string, never>> = Pick<
  DrizzleConfig<Schema>,
  'schema' | 'casing' | 'logger'
>

type AnyOptions = DrizzleOptions<Record<string, unknown>>

const OPTIONS = ['schema', 'casing', 'logger'] as const
const checkNames = /* @__PURE__ */ optionCheck({ drizzle: OPTIONS.join(' ') })

/** Reading a schema takes longer than a command. */
const latest = new WeakMap<ReadonlyDatabase, AnyOptions & { readonly orm: unknown }>()

/**
 * Returns Drizzle for the `db` of a command, query or migration. Call it each time: with the same `schema` object it
 * costs a lookup. Needs the package `drizzle-orm`.
 *
 * ```ts
 * const machine = sqlite('./data/a/notes.db', {
 *   migrations: migrationsIn('./drizzle'),
 *   apply: (db, text: string) => drizzle(db, { schema }).insert(schema.notes).values({ text }).run(),
 *   query: (db) => drizzle(db, { schema }).query.notes.findMany().sync(),
 * })
 * ```
 */
export function drizzle<Schema extends Record<string, unknown> = Record<string, never>>(
  db: ReadonlyDatabase,
  options: DrizzleOptions<Schema> = {},
): DrizzleDatabase<Schema> {
  const known = latest.get(db)
  if (known === undefined || OPTIONS.some((name) => known[name] !== options[name])) {
    if (typeof db?.values !== 'function')
      throw new ConfigError('db', db, 'the first argument of apply or query')
    checkNames('drizzle', options)
    latest.set(db, { ...options, orm: create(db as Database, options) })
  }
  return latest.get(db)!.orm as DrizzleDatabase<Schema>
}

function create(db: Database, { schema: fullSchema = {}, casing, logger }: AnyOptions): unknown {
  const dialect = new DeterministicDialect(casing && { casing })
  const { tables, tableNamesMap } = extractTablesRelationalConfig(
    fullSchema,
    createTableRelationsHelpers,
  )
  const schema = { fullSchema, schema: tables, tableNamesMap }
  const logging = logger ? { logger: logger === true ? new DefaultLogger() : logger } : {}
  return new BaseSQLiteDatabase(
    'sync',
    dialect,
    createSession(db, dialect, schema, logging),
    schema,
  )
}
