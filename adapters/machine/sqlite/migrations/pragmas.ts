// Says what to write in place of a pragma that a migration cannot run.
import { hasAt, statementsOf } from '../statements/tokens.ts'

const REBUILD =
  'drop the views and triggers that name the table, copy its rows into a new table, drop the old one, rename the new one, and create the views and triggers again'

const KEYS = 'write "pragma foreign_keys = off", without the name of a database'

const INSTEAD = new Map([
  ['legacy_alter_table', REBUILD],
  ['writable_schema', REBUILD],
  ['ignore_check_constraints', 'correct the rows, or rebuild the table without that check'],
  ['case_sensitive_like', 'use "glob" to match with case, and "like" to match without'],
  ['recursive_triggers', 'reach all rows in one statement, by "with recursive"'],
  ['foreign_keys', KEYS],
  ['defer_foreign_keys', KEYS],
])

/** Returns nothing for a statement that is no pragma. */
export function refusalOfPragma(sql: string): string | undefined {
  const [tokens = [], another] = statementsOf(sql)
  const name = tokens[hasAt(tokens, 2, '.') ? 3 : 1]?.text
  if (another || !hasAt(tokens, 0, 'pragma') || name === undefined) return undefined
  const instead = INSTEAD.get(name)
  const advice = instead === undefined ? 'Remove it' : `Remove it, and ${instead}`
  return `a migration cannot run "pragma ${name}": all servers must keep the same settings. ${advice}`
}
