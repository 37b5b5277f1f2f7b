import type { Index } from '../../../../lib/protocol/types.ts'
import type { Tracked } from '../../../../lib/results/tracked.ts'
import { callsIn } from './functions.ts'
import type { Guard, Usage } from './guard.ts'
import type { Parsed } from './parse.ts'
import { reachedBy, type SchemaObject } from '../libsql/reach.ts'
import { DATE_FUNCTIONS } from './rules.ts'
import { statementsOf } from './tokens.ts'

/** Every query reads this name. Those of tables are in lower case. */
const SCHEMA = 'SCHEMA'

const nameOfPart = (part: string): string => `PART ${part}`

/** What changes without a statement that names it. */
const VOLATILE =
  /^(_rxraft|dbstat$|pragma_|sqlite_(?!schema$|master$)|current_(time|date|timestamp)$|random(blob)?$)/

/** What a write belongs to. */
export interface Cause {
  /** Its last entry. Without one, it changes nothing that a query sees. */
  readonly index?: Index | undefined
  readonly isMigration?: boolean
}

interface Reach {
  readonly tables: readonly string[]
  /** Whether the result can change while these tables do not. */
  readonly isVolatile: boolean
}

/** Tells live queries which tables, and which parts of `combine`, a query reads and a command writes. */
export class UsedTables {
  readonly written = new Map<string, Index>()
  /** A guard prepares its statements anew when the schema changes. */
  readonly #reaches = new WeakMap<Parsed, Reach>()
  /** Until a live query asks, each batch counts as a change of everything, which costs nothing. */
  #isWanted = false

  read(guard: Guard, isPure: boolean, query: () => unknown): Tracked {
    const [result, { statements, parts }] = guard.watch(query)
    if (!isPure && parts.size === 0) return { result }
    const reaches = [...statements].map((statement) => this.#reachOf(guard, statement))
    const assumesPurity = isPure && !reaches.some(({ isVolatile }) => isVolatile)
    if (!assumesPurity && parts.size === 0) return { result }
    this.#isWanted = true
    const tables = new Set(reaches.flatMap((reach) => reach.tables))
    const names = [SCHEMA, ...tables, ...(assumesPurity ? [] : [...parts].map(nameOfPart))]
    return { result, names, assumesPurity }
  }

  /** Runs a write, and notes its tables. A migration counts for all. */
  write<T>(guard: Guard, { index, isMigration }: Cause, work: () => T): T {
    if (index === undefined) return work()
    const [result, usage] = this.#isWanted && !isMigration ? guard.watch(work) : [work()]
    // A repeated transaction runs its earlier entries again.
    for (const name of usage ? this.#writtenIn(guard, usage) : [SCHEMA])
      this.written.set(name, Math.max(index, this.written.get(name) ?? 0))
    return result
  }

  #writtenIn(guard: Guard, { statements, parts }: Usage): readonly string[] {
    const writes = [...statements].filter(({ changes }) => changes !== 'nothing')
    if (writes.some(({ changes }) => changes === 'schema')) return [SCHEMA]
    const tables = writes.flatMap((statement) => this.#reachOf(guard, statement).tables)
    return [...tables, ...[...parts].map(nameOfPart)]
  }

  #reachOf(guard: Guard, statement: Parsed): Reach {
    if (!this.#reaches.has(statement)) this.#reaches.set(statement, reachOf(guard, statement))
    return this.#reaches.get(statement)!
  }
}

function reachOf(guard: Guard, { sql, changes }: Parsed): Reach {
  const reached = reachedBy(sql, changes !== 'nothing', guard.schema)
  const tables = [...new Set(reached.map(({ table }) => table))]
  const views = reached.filter(({ type }) => type === 'view')
  const isVolatile =
    guard.purpose === 'query' &&
    (tables.some((table) => isOfVirtualTable(table, guard.schema)) ||
      [sql, ...views.map((view) => view.sql)].some((text) => hasVolatile(text, guard)))
  return { tables, isVolatile }
}

/** A virtual table keeps its rows in tables that begin with its name, and may read any other. */
const isOfVirtualTable = (name: string, schema: readonly SchemaObject[]): boolean =>
  schema.some(
    ({ table, sql }) => `${name}_`.startsWith(`${table}_`) && /^create virtual/i.test(sql),
  )

/** Any argument of a date function may turn out to be "now". */
function hasVolatile(sql: string, guard: Guard): boolean {
  const tokens = statementsOf(sql).flat()
  return (
    tokens.some(({ text }) => VOLATILE.test(text)) ||
    callsIn(tokens).some((name) => DATE_FUNCTIONS.has(name) || guard.unknownFunctions.has(name))
  )
}
