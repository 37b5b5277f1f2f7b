// libsql cannot replace a date function, and only a run shows whether one gets "now" or "localtime" from a row. So such
// a statement first runs with checks, and is undone. The real run keeps its text, its names of columns and its indexes.
import { CHECK_FAILED, inputsIn, withChecks, type Input } from './checkedDates.ts'
import type { Connection, Statement } from '../drivers.ts'
import { messageOf } from '../errors.ts'
import { isRepeatable } from '../faults.ts'
import { refuse, type Parsed } from '../statements/parse.ts'
import { reachedBy, type SchemaObject } from './reach.ts'
import { CLOCK_REMEDY, DRIVER_REMEDY } from '../statements/rules.ts'
import { prepareSafely } from './safeText.ts'
import { argumentsAt, hasAt, quote, statementsOf } from '../statements/tokens.ts'
import type { SqlValue } from '../types.ts'
import { textOf } from '../statements/values.ts'

/** Throws if the statement would read the clock or the time zone with these values. Changes nothing. */
export type Rehearsal = (values: readonly SqlValue[]) => void

const REFUSAL = `a date function gets a text such as "now" or "localtime", which ${CLOCK_REMEDY}${DRIVER_REMEDY}`

const PLAIN_VALUES = /^[^)]*\)\s*values(?:[\s(),?\d]|null)*(?:returning\b|$)/i

const MAY_READ = /^(now|subsec|localtime|utc)/i

/** Returns `undefined` for a statement that needs none. */
export function rehearsalOf(
  connection: Connection,
  parsed: Parsed,
  schema: () => readonly SchemaObject[],
): Rehearsal | undefined {
  const sql = parsed.changes === 'schema' ? evaluatedBy(parsed) : parsed.sql
  if (sql === undefined || parsed.framing) return undefined
  const reached = reachedBy(sql, parsed.changes === 'rows', schema())
  // SQLite checks the calls in an index itself. With a check around it, such a call would not find its index.
  const indexed = reached.flatMap(({ type, inputs }) => (type === 'index' ? inputs : []))
  const inputs = inputsIn(sql).filter(({ call }) => indexed.every((it) => it.call !== call))
  const script = replacing(reached.filter(({ type }) => type === 'view' || type === 'trigger'))
  if (script === '' && inputs.length === 0) return undefined
  const readsRows =
    (script !== '' && !passesOnlyParameters(parsed, reached)) ||
    inputs.some(({ tokens }) => tokens.length > 1 || tokens[0]!.kind !== 'parameter')
  let checked: Statement | undefined
  return (values) => {
    if (!readsRows && !values.some((value) => MAY_READ.test(textOf(value)))) return
    try {
      runAndUndo(
        connection,
        script,
        (checked ??= prepareSafely(connection, withChecks(sql, inputs))),
        values,
      )
    } catch (error) {
      if (messageOf(error).includes(CHECK_FAILED)) refuse(REFUSAL, parsed.sql)
      // The real run gives such an error in the words of the application.
      if (!isRepeatable(error, connection, sql, values)) throw error
    }
  }
}

/** Whether date functions get only what a plain insert has in its parameters. Replacing a trigger takes milliseconds. */
function passesOnlyParameters({ sql, insert }: Parsed, reached: readonly SchemaObject[]): boolean {
  if (insert === undefined || !PLAIN_VALUES.test(sql)) return false
  const isGiven = ({ tokens }: Input): boolean =>
    tokens.length === 3 &&
    ['new', 'old'].includes(tokens[0]!.text) &&
    insert.columns.includes(tokens[2]!.text)
  return reached.every(({ type, table, sql, inputs }) => {
    if (type === 'table' || type === 'index') return true
    if (table !== insert.table) return inputs.length === 0
    const byBody = reachedBy(sql.slice(sql.search(/\bbegin\b/i)), true, reached)
    return inputs.every(isGiven) && byBody.every((it) => it.table !== table)
  })
}

/** Returns SQL that replaces these triggers and views by ones with checks. */
function replacing(objects: readonly SchemaObject[]): string {
  // The triggers of a table must keep their order, and those of a view go with it.
  const tables = new Set(objects.flatMap(({ table, inputs }) => (inputs.length > 0 ? table : [])))
  const replaced = objects.filter(({ table }) => tables.has(table))
  const drops = replaced.map(({ type, name }) => `drop ${type} if exists ${quote(name)}`)
  const creates = replaced.map(({ isTemporary, sql, inputs }) =>
    withChecks(sql, inputs).replace(/^create/i, isTemporary ? 'create temp' : '$&'),
  )
  return [...drops, ...creates].join(';')
}

function runAndUndo(
  connection: Connection,
  script: string,
  statement: Statement,
  values: readonly SqlValue[],
): void {
  connection.exec('savepoint rehearsal')
  try {
    if (script !== '') connection.exec(script)
    if (statement.columns().length > 0) statement.rows(values)
    else statement.run(values)
  } finally {
    if (connection.isInTransaction()) connection.exec('rollback to rehearsal; release rehearsal')
  }
}

/** What a change of the schema computes: the rows of a new table, or its defaults, which are constant. */
function evaluatedBy({ sql }: Parsed): string | undefined {
  const tokens = statementsOf(sql).flat()
  if (!hasAt(tokens, 1, 'table') && !hasAt(tokens, 2, 'table')) return undefined
  if (tokens.some((_, at) => hasAt(tokens, at, 'select') || hasAt(tokens, at, 'values'))) return sql
  const defaults = tokens
    .flatMap((_, at) => (hasAt(tokens, at, 'default', '(') ? argumentsAt(tokens, at) : []))
    .map((value) => sql.slice(value[0]!.start, value.at(-1)!.end))
  return defaults.length === 0 ? undefined : `select ${defaults.join()}`
}
