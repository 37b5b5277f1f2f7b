import { allows } from '../../../../lib/protocol/additions/levels/levels.ts'
import { Unsupported } from '../../../runtime.ts'
import type { Connection } from '../drivers.ts'
import { SqlError } from '../errors.ts'
import { callsIn, unknownFunctions } from './functions.ts'
import { withPlainCalls } from './plainCalls.ts'
import {
  clockUseOf,
  framingOf,
  dateInputsOf,
  DRIVER_REMEDY,
  refusalInCommand,
  refusalInQuery,
  rulesAt,
  SCHEMA_VERBS,
  type Rules,
} from './rules.ts'
import { argumentsAt, hasAt, statementsOf, type Token } from './tokens.ts'

/** A statement that keeps the rules. */
export interface Parsed {
  /** Has `?` for every parameter, the only form that all drivers bind alike. */
  readonly sql: string
  /** What the statement can change. */
  readonly changes: 'nothing' | 'rows' | 'schema'
  readonly slots: readonly Slot[]
  /** The number of values that the caller gives, or `named` for one object. */
  readonly arity: number | 'named'
  readonly verb: string
  readonly makesTable: boolean
  readonly calls: readonly string[]
  /** Why it needs time or chance from the log. */
  readonly clockUse: string | undefined
  readonly framing: ReturnType<typeof framingOf>
  readonly insert: Insert | undefined
  /** The table that it drops. */
  readonly drops: string | undefined
}

/** An insert that names its columns, changes no other row, and does the same with and without a trigger. Names are in lower case. */
export interface Insert {
  readonly table: string
  readonly columns: readonly string[]
}

/** One `?` of a statement. */
export interface Slot {
  /** The place or the name of its value. */
  readonly key: number | string
  /** Texts that would make a date function read the clock. */
  readonly forbidden: RegExp | undefined
}

/** Replaces half of a surrogate pair, for which better-sqlite3 alone stores invalid UTF-8. */
export const wellFormed = (text: string): string =>
  (text as string & { toWellFormed(): string }).toWellFormed()

const EXCERPT_LENGTH = 100

export function refuse(reason: string, sql: string): never {
  const line = sql.trim().replace(/\s+/g, ' ')
  const excerpt = wellFormed(line.slice(0, EXCERPT_LENGTH))
  throw new SqlError(`${reason} (in: ${excerpt}${excerpt === line ? '' : '…'})`)
}

export function checkedStatements(sql: string): Token[][] {
  if (typeof sql !== 'string') throw new SqlError(`SQL must be a string, not ${typeof sql}`)
  if (sql.includes('\0'))
    throw new SqlError('SQL contains U+0000: if its file is UTF-16, decode it as that')
  return statementsOf(sql)
}

/** Splits a script into its statements. */
export const split = (script: string): string[] =>
  checkedStatements(script).map((tokens) => script.slice(tokens[0]!.start, tokens.at(-1)!.end))

export function parse(sql: string, rules: Rules): Parsed {
  const { purpose, isExact } = rules
  const statements = checkedStatements(sql)
  if (statements.length !== 1) {
    refuse(`expected 1 statement, got ${statements.length}: db.exec runs several`, sql)
  }
  const tokens = statements[0]!
  const refusal = purpose === 'query' ? refusalInQuery(tokens) : refusalInCommand(tokens, rules)
  const framing = purpose === 'migration' ? framingOf(tokens, rules) : undefined
  if (refusal !== undefined && framing === undefined) refuse(refusal, sql)
  const plain = allows(rules.level, 'everySqlSpelling') ? withPlainCalls(tokens) : tokens
  return {
    sql: wellFormed(withPlainParameters(sql, tokens)),
    changes: changesOf(tokens),
    ...slotsOf(sql, tokens, new Map(purpose === 'query' ? [] : dateInputsOf(tokens, isExact))),
    verb: tokens[0]!.text,
    makesTable: hasAt(tokens, 0, 'create', 'table'),
    calls: callsIn(plain),
    clockUse: clockUseOf(plain, isExact),
    framing,
    insert: insertOf(tokens),
    drops: hasAt(tokens, 0, 'drop', 'table') ? tokens.at(-1)!.text : undefined,
  }
}

/** Later rules could refuse a schema that earlier releases accept. */
const SCHEMA_LEVEL = 3

/** Refuses a schema that no migration could have made. */
export function checkSchema(connection: Connection): void {
  const schema = "select sql from sqlite_schema where sql not null and name not glob '_rxraft*'"
  const unknown = unknownFunctions(connection)
  for (const [sql] of connection.prepare(schema).rows([]) as [string][]) {
    const { calls } = parse(sql, rulesAt(SCHEMA_LEVEL, 'migration'))
    const name = calls.find((call) => unknown.has(call))
    if (name !== undefined) refuse(`${name}() is not known to be the same on all servers`, sql)
  }
}

/** A schema can come from an import, or from a server with another driver. */
export function checkNeedsNoClock(connection: Connection, place: string, isImport = false): void {
  const schema = "select name, sql from sqlite_schema where type in ('table', 'trigger')"
  for (const [name, sql] of connection.prepare(schema).rows([]) as [string, string][]) {
    const tokens = statementsOf(sql).flat()
    // A database that an earlier release has accepted must still open.
    const use = clockUseOf(isImport ? withPlainCalls(tokens) : tokens, true)
    if (use !== undefined) throw new Unsupported(`in ${name} of ${place}, ${use}${DRIVER_REMEDY}`)
  }
}

const MAY_DRAW = ['random', 'randomblob', 'select', 'in']

function insertOf(tokens: readonly Token[]): Insert | undefined {
  if (!hasAt(tokens, 0, 'insert', 'into') || !hasAt(tokens, 3, '(')) return undefined
  if (tokens.some((_, at) => hasAt(tokens, at, 'on', 'conflict'))) return undefined
  // With a trigger, SQLite computes all rows before it inserts one, and so draws in another order. A view can draw too.
  if (tokens.some(({ kind, text }) => kind !== 'string' && MAY_DRAW.includes(text)))
    return undefined
  const names = [tokens[2]!, ...argumentsAt(tokens, 2).flat()].map(({ text }) => text)
  return names.every((name) => /^\w+$/.test(name))
    ? { table: names[0]!, columns: names.slice(1) }
    : undefined
}

function changesOf(tokens: readonly Token[]): Parsed['changes'] {
  if (SCHEMA_VERBS.includes(tokens[0]!.text)) return 'schema'
  // The verb can follow a `with`. Inserts are found by `into`, because `replace` is also a function.
  const writes = tokens.some(
    ({ kind, text }) => kind === 'word' && ['into', 'update', 'delete'].includes(text),
  )
  return writes ? 'rows' : 'nothing'
}

const isParameter = ({ kind }: Token): boolean => kind === 'parameter'

function withPlainParameters(sql: string, tokens: readonly Token[]): string {
  let text = ''
  let from = tokens[0]!.start
  for (const { start, end } of tokens.filter(isParameter)) {
    text += `${sql.slice(from, start)}?`
    from = end
  }
  return text + sql.slice(from, tokens.at(-1)!.end)
}

function slotsOf(
  sql: string,
  tokens: readonly Token[],
  dateInputs: ReadonlyMap<Token, RegExp>,
): Pick<Parsed, 'slots' | 'arity'> {
  let count = 0
  const keyOf = ({ text }: Token): Slot['key'] => {
    if (!text.startsWith('?')) return text.slice(1)
    const number = text === '?' ? count + 1 : Number(text.slice(1))
    count = Math.max(count, number)
    return number - 1
  }
  const slots = tokens
    .filter(isParameter)
    .map((token) => ({ key: keyOf(token), forbidden: dateInputs.get(token) }))
  const isNamed = slots.some(({ key }) => typeof key === 'string')
  if (isNamed && count > 0) refuse('"?" stands beside a named parameter: use one form', sql)
  return { slots, arity: isNamed ? 'named' : count }
}
