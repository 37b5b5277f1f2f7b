// The rules read the text of a statement, because its `explain` differs between versions of SQLite. They also cover
// defaults, triggers and views: the statement that creates one passes through here.
import { allows } from '../../../../lib/protocol/additions/levels/levels.ts'
import { canBeTable, isCompared, isLookalike } from './lookalikes.ts'
import { argumentsAt, hasAt, type Token } from './tokens.ts'

/** Which rules a statement has to keep. */
export interface Rules {
  readonly purpose: 'command' | 'migration' | 'query'
  /** Old logs replay with the rules of their level. */
  readonly level: number
  /** Without it, what only looks like a refused name fails too. A migration in SQL can have it at any level. */
  readonly isExact: boolean
}

export const rulesAt = (level: number, purpose: Rules['purpose']): Rules => ({
  purpose,
  level,
  isExact: allows(level, 'exactSqlRules'),
})

const READ_VERBS = ['select', 'values', 'with']
export const SCHEMA_VERBS = ['create', 'alter', 'drop', 'reindex', 'analyze']
const WRITE_VERBS = ['insert', 'replace', 'update', 'delete', ...SCHEMA_VERBS]

/** For each date function, the place of the argument whose default is the present time. */
export const DATE_FUNCTIONS = new Map(
  Object.entries({
    date: 0,
    time: 0,
    datetime: 0,
    julianday: 0,
    unixepoch: 0,
    timediff: 0,
    strftime: 1,
  }),
)

/** Functions without arguments whose result depends on the process. */
const LOCAL_FUNCTIONS = new Map([
  ['last_insert_rowid', 'use "returning"'],
  ['changes', 'use the result of db.run'],
  ['total_changes', 'use the result of db.run'],
  ['sqlite_version', 'read it in a query'],
  ['sqlite_source_id', 'read it in a query'],
])

/** Tables and functions that show the layout of the file, or the build of SQLite. */
const LOCAL_NAMES =
  /^(_rxraft|dbstat$|sqlite_(dbpage|stmt|offset|compileoption)|pragma_(?!table_x?info|index_|foreign_key_))/

/** Table-valued functions of libsql that read the disk, or an index that each server builds in its own way. */
const LOCAL_MODULES = ['fsdir', 'vector_top_k']

export const CLOCK_REMEDY =
  'reads the clock or time zone of one server: put the time into the command'

export const ZONE_REMEDY = 'reads the time zone of one server: give an offset, such as "+02:00"'
export const DRIVER_REMEDY =
  ', or use the driver node:sqlite or better-sqlite3: libsql cannot take it from the log'
/** A command can catch and store this text, so logs replay with it. Callers get `SEAL_ADVICE` in its place. */
export const SEAL_REMEDY = ', or call node.seal() once, so that it comes from the log'
export const SEAL_ADVICE = ', or call node.promises.seal() once, so that it comes from the log'

/** Returns why a query cannot run this statement. */
export function refusalInQuery(tokens: readonly Token[]): string | undefined {
  const verb = tokens[0]!.text
  if (READ_VERBS.includes(verb)) return undefined
  return `a query cannot run "${verb}": it can only select`
}

/** Returns why this statement could make the databases differ, or affect other commands of its transaction. */
export function refusalInCommand(tokens: readonly Token[], rules: Rules): string | undefined {
  const verbs = [...READ_VERBS, ...WRITE_VERBS]
  const verb = tokens[0]!.text
  if (!verbs.includes(verb)) {
    return `a command is part of a transaction and cannot run "${verb}": expected one of ${verbs.join(', ')}`
  }
  const { isExact } = rules
  if (isExact && hasRandomRowIds(tokens))
    return 'each server would choose other row ids: remove "random rowid"'
  for (let at = 0; at < tokens.length; at++) {
    if (allows(rules.level, 'disguisedSqlNames') && isDisguised(tokens, at))
      return `${tokens[at]!.text} differs between servers: read it in a query`
    const refusal = refusalOfKeywords(tokens, at, rules) ?? refusalOfName(tokens, at, isExact)
    if (refusal !== undefined && !(isExact && isLookalike(tokens, at))) return refusal
  }
  return undefined
}

/** SQLite takes a text for a name where only a name can stand. And a table-valued function needs no parentheses. */
function isDisguised(tokens: readonly Token[], at: number): boolean {
  const { kind, text } = tokens[at]!
  if (hasAt(tokens, at - 2, 'distinct', 'from')) return false
  if (LOCAL_MODULES.includes(text)) return canBeTable(tokens, at)
  return kind === 'string' && LOCAL_NAMES.test(text) && !isLookalike(tokens, at)
}

/** An option of libsql, which follows the columns of a table. */
export function hasRandomRowIds(tokens: readonly Token[]): boolean {
  if (!hasAt(tokens, 0, 'create') || tokens.some((_, at) => hasAt(tokens, at, 'select')))
    return false
  const end = tokens.findLastIndex((_, at) => hasAt(tokens, at, ')'))
  return tokens.some((_, at) => at > end && hasAt(tokens, at, 'random', 'rowid'))
}

function refusalOfKeywords(tokens: readonly Token[], at: number, rules: Rules): string | undefined {
  const has = (...texts: string[]): boolean => hasAt(tokens, at, ...texts)
  if (has('or', 'rollback') || has('conflict', 'rollback') || has('raise', '(', 'rollback')) {
    return '"rollback" would undo other commands too: use "abort"'
  }
  if (rules.isExact && rules.purpose === 'migration') return undefined
  if (has('initially', 'deferred')) {
    return 'a deferred foreign key would fail other commands too: remove "initially deferred"'
  }
  const isInTemp =
    hasAt(tokens, 0, 'create') && tokens[at]!.text === 'temp' && hasAt(tokens, at + 1, '.')
  if (isInTemp || has('create', 'temp') || has('create', 'temporary')) {
    return 'a server loses temporary objects when it restarts: create an ordinary one'
  }
  return undefined
}

function refusalOfName(tokens: readonly Token[], at: number, isExact: boolean): string | undefined {
  const { kind, text } = tokens[at]!
  if (kind !== 'word' && kind !== 'quoted') return undefined
  if (LOCAL_NAMES.test(text)) return `${text} differs between servers: read it in a query`
  if (!hasAt(tokens, at + 1, '(')) return undefined
  if (LOCAL_FUNCTIONS.has(text) && hasAt(tokens, at + 2, ')')) {
    return `${text}() differs between servers: ${LOCAL_FUNCTIONS.get(text)}`
  }
  const readsZone = dateInputsAt(tokens, at, isExact)?.some(
    ([token, forbidden]) =>
      token.kind === 'string' && forbidden.test(token.text) && TIME_ZONE.test(token.text),
  )
  return readsZone ? `${text}() ${ZONE_REMEDY}` : undefined
}

/** Returns why this statement cannot run without time and chance from the log. */
export const clockUseOf = (tokens: readonly Token[], isExact: boolean): string | undefined =>
  tokens
    .map((_, at) => clockUseAt(tokens, at, isExact))
    .find((use, at) => use !== undefined && !(isExact && isLookalike(tokens, at)))

function clockUseAt(tokens: readonly Token[], at: number, isExact: boolean): string | undefined {
  const { kind, text } = tokens[at]!
  if (kind === 'word' && /^current_(time|date|timestamp)$/.test(text))
    return `${text} ${CLOCK_REMEDY}`
  if ((kind !== 'word' && kind !== 'quoted') || !hasAt(tokens, at + 1, '(')) return undefined
  if (text === 'randomblob' || (text === 'random' && hasAt(tokens, at + 2, ')'))) {
    return `${text}() differs between servers: put random values into the command`
  }
  const inputs = dateInputsAt(tokens, at, isExact)
  const readsClock =
    dateInputsAt(tokens, at, false)?.length === 0 ||
    inputs?.some(([token, forbidden]) => token.kind === 'string' && forbidden.test(token.text))
  return readsClock ? `${text}() ${CLOCK_REMEDY}` : undefined
}

/** A token within the arguments of a date function, and the texts that must not stand there. */
type DateInput = readonly [Token, RegExp]

export const TIME_ZONE = /^(localtime|utc)$/i
export const PRESENT = /^(now|subsec|subsecond)$/i
const LOCAL_MODIFIER = /^(now|localtime|utc)$/i

function dateInputsAt(
  tokens: readonly Token[],
  at: number,
  isExact: boolean,
): DateInput[] | undefined {
  const place = DATE_FUNCTIONS.get(tokens[at]!.text)
  if (place === undefined || !hasAt(tokens, at + 1, '(')) return undefined
  return argumentsAt(tokens, at)
    .slice(place)
    .flatMap((argument, i) =>
      argument
        .filter((_, j) => !(isExact && isCompared(argument, j)))
        .map((token): DateInput => [token, i === 0 ? PRESENT : LOCAL_MODIFIER]),
    )
}

export const dateInputsOf = (tokens: readonly Token[], isExact: boolean): DateInput[] =>
  tokens.flatMap((_, at) => dateInputsAt(tokens, at, isExact) ?? [])

/** Pragmas that change neither schema nor rows, nor what a later statement does. Logs replay with this list. */
const TUNING =
  `analysis_limit application_id auto_vacuum busy_timeout cache_size cache_spill checkpoint_fullfsync fullfsync
  incremental_vacuum integrity_check journal_mode journal_size_limit locking_mode max_page_count mmap_size optimize
  page_size quick_check secure_delete shrink_memory synchronous temp_store threads user_version wal_autocheckpoint
  wal_checkpoint foreign_key_list index_info index_list table_info table_xinfo automatic_index cell_size_check
  compile_options data_version database_list default_cache_size encoding freelist_count hard_heap_limit index_xinfo
  legacy_file_format page_count read_uncommitted soft_heap_limit table_list temp_store_directory`.split(
    /\s+/,
  )

function isTuning(tokens: readonly Token[]): boolean {
  if (hasAt(tokens, 0, 'vacuum')) return tokens.length === 1
  const name = tokens[hasAt(tokens, 2, '.') ? 3 : 1]
  return hasAt(tokens, 0, 'pragma') && TUNING.includes(name?.text ?? '')
}

/** What generators put around a migration. The machine runs none of it: it has its own transaction, check and settings. */
export function framingOf(
  tokens: readonly Token[],
  { level }: Rules,
): 'keys off' | 'ignored' | undefined {
  if (allows(level, 'tuningInMigrations') && isTuning(tokens)) return 'ignored'
  const words = tokens.flatMap(({ kind, text }) => (kind === 'symbol' ? [] : [text])).join(' ')
  if (/^pragma (foreign_keys (off|no|false|0)|defer_foreign_keys (on|yes|true|1))$/.test(words))
    return 'keys off'
  const isIgnored =
    /^(pragma ((defer_)?foreign_keys \w|foreign_key_check\b)|(begin|commit|end)\b)/.test(words)
  return isIgnored ? 'ignored' : undefined
}
