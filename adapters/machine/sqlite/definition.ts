import { ConfigError } from '../../../lib/protocol/errors.ts'
import { applyOf, commandTable, queryOf, queryTable } from '../../../node/define/handlers.ts'
import type { Ruled } from '../../../lib/support/commandRules.ts'
import type { SqliteDefinition, SqliteOptions } from './types.ts'

/** Turns `commands` and `queries` into `apply` and `query`. Throws `ConfigError`. */
export function withTables<C, R, Q, A>(given: object): SqliteOptions<C, R, Q, A> & Ruled {
  const { commands: table, queries, ...others } = (given ?? {}) as Both
  // A module in a worker thread may export anything beside its `apply`.
  if (table === undefined || others.apply !== undefined) return given as SqliteOptions<C, R, Q, A>
  if (others.query !== undefined)
    throw new ConfigError('query', others.query, 'left out: with `commands`, write `queries`')
  const commands = commandTable(table)
  const { length } = others.migrations ?? []
  for (const { type, since } of commands.values()) {
    if (since <= length) continue
    const expected = `at most ${length}, the number of migrations: add one`
    throw new ConfigError(`commands.${type}.since`, since, expected)
  }
  const handlers = { apply: applyOf(commands), query: queryOf(queryTable(queries)) }
  return { ...others, ...handlers, commandRules: { types: commands } } as SqliteOptions<C, R, Q, A>
}

type Both = Partial<SqliteDefinition<unknown, unknown> & SqliteOptions<unknown, unknown>>
