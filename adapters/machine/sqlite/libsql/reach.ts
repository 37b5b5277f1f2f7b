// Finds by their names the parts of a schema that a statement may use. libsql's `explain` can abort the process.
import { inputsIn, type Input } from './checkedDates.ts'
import type { Connection } from '../drivers.ts'
import { hasAt, statementsOf } from '../statements/tokens.ts'

export interface SchemaObject {
  readonly type: string
  readonly name: string
  readonly table: string
  readonly sql: string
  readonly isTemporary: boolean
  readonly inputs: readonly Input[]
  /** The tables whose changes can cascade into this one. */
  readonly parents: readonly string[]
}

const selectIn = (schema: string): string =>
  `select '${schema}', type, name, tbl_name, sql from ${schema}.sqlite_schema where sql not null and name not glob '_rxraft*'`

type Row = [schema: string, type: string, name: string, table: string, sql: string]

/** A token keeps the doubled quotes within a name. */
const keyOf = (name: string): string => name.toLowerCase().replace(/["'`]/g, '')

export function schemaOf(connection: Connection): SchemaObject[] {
  const rows = connection
    .prepare(`${selectIn('main')} union all ${selectIn('temp')}`)
    .rows([]) as Row[]
  return rows.map(([schema, type, name, table, sql]) => {
    const tokens = statementsOf(sql).flat()
    const parents = tokens.flatMap(({ text }, at) =>
      hasAt(tokens, at - 1, 'references') ? keyOf(text) : [],
    )
    const inputs = type === 'table' ? [] : inputsIn(sql)
    return { type, name, table: keyOf(table), sql, isTemporary: schema === 'temp', inputs, parents }
  })
}

const namesIn = (sql: string): string[] =>
  statementsOf(sql)
    .flat()
    .map(({ text }) => keyOf(text))

export function reachedBy(
  sql: string,
  writes: boolean,
  schema: readonly SchemaObject[],
): SchemaObject[] {
  const usable = schema.filter(({ type }) => writes || type !== 'trigger')
  const names = new Set(namesIn(sql))
  // The loop also visits the names that it adds.
  for (const name of names) {
    for (const { type, table, parents, sql } of usable) {
      if (writes && parents.includes(name)) names.add(table)
      if (table === name && type !== 'table') for (const it of namesIn(sql)) names.add(it)
    }
  }
  return usable.filter(({ table }) => names.has(table))
}
