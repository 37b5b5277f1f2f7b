// Finds the words and texts of a statement that only look like what the rules refuse.
import { isCallAt } from './functions.ts'
import { hasAt, hasOneAt, type Token } from './tokens.ts'

const words = (text: string): string[] => text.split(/\s+/)

const PRAGMAS =
  words(`analysis_limit application_id auto_vacuum automatic_index busy_timeout cache_size cache_spill
  cell_size_check checkpoint_fullfsync collation_list compile_options count_changes data_version database_list
  default_cache_size defer_foreign_keys empty_result_callbacks encoding foreign_keys freelist_count full_column_names
  fullfsync function_list hard_heap_limit ignore_check_constraints integrity_check journal_mode journal_size_limit
  legacy_alter_table locking_mode max_page_count mmap_size module_list optimize page_count page_size pragma_list
  query_only quick_check read_uncommitted recursive_triggers reverse_unordered_selects schema_version secure_delete
  short_column_names soft_heap_limit synchronous table_list temp_store threads trusted_schema user_version
  wal_autocheckpoint wal_checkpoint writable_schema`)

const BEFORE_A_TABLE =
  words(`from join into update table view index trigger exists references using on in to analyze
  reindex abort fail ignore replace`)
/** Reserved words after which a comma separates no tables. */
const OTHER_CLAUSES = words('select where set values group order having limit returning into')
const COMPARISONS = words('= < > like glob is')

function isInFromClause(tokens: readonly Token[], at: number): boolean {
  for (let i = at - 1, depth = 0; i >= 0; i--) {
    if (hasAt(tokens, i, ')')) depth++
    else if (hasAt(tokens, i, '(')) depth = Math.max(0, depth - 1)
    else if (depth === 0 && hasAt(tokens, i, 'from')) return true
    else if (depth === 0 && hasOneAt(tokens, i, OTHER_CLAUSES)) return false
  }
  return false
}

export function canBeTable(tokens: readonly Token[], at: number): boolean {
  if (hasAt(tokens, at - 1, '.')) return ['main', 'temp'].includes(tokens[at - 2]?.text ?? '')
  if (hasOneAt(tokens, at - 1, [',', '(']) && isInFromClause(tokens, at)) return true
  // A virtual table can read the table that an argument names.
  return hasOneAt(tokens, at - 1, BEFORE_A_TABLE) || hasAt(tokens, 0, 'create', 'virtual')
}

/** Whether `at` is in the list of columns of `create table t (…)` or `insert into t (…)`, and begins an item. */
function beginsColumn(tokens: readonly Token[], at: number): boolean {
  if (!hasOneAt(tokens, at - 1, [',', '('])) return false
  for (let i = at - 1, depth = 0; i >= 0; i--) {
    if (hasAt(tokens, i, ')')) depth++
    if (hasAt(tokens, i, '(') && depth-- === 0)
      return (
        hasOneAt(tokens, i - 2, ['table', 'into']) || hasAt(tokens, i - 4, 'if', 'not', 'exists')
      )
  }
  return false
}

/** A value that is compared does not reach the function around it. */
export const isCompared = (tokens: readonly Token[], at: number): boolean =>
  hasOneAt(tokens, at - 1, [...COMPARISONS, 'when']) || hasOneAt(tokens, at + 1, COMPARISONS)

/** Whether the token at `at`, which a rule of release "0.2 with replicas" refuses, does no harm. */
export function isLookalike(tokens: readonly Token[], at: number): boolean {
  const { text } = tokens[at]!
  if (text === 'or') return !hasOneAt(tokens, at - 1, ['insert', 'update'])
  if (text === 'conflict') return !hasAt(tokens, at - 1, 'on')
  if (text === 'initially')
    return !hasAt(tokens, at - 1, 'deferrable') || hasAt(tokens, at - 2, 'not')
  if (text === 'temp')
    return !hasOneAt(tokens, at - 1, ['table', 'view', 'index', 'trigger', 'exists'])
  if (text.startsWith('current_'))
    return hasOneAt(tokens, at - 1, ['.', 'as', 'set', 'add', 'column']) || beginsColumn(tokens, at)
  if (text.startsWith('pragma_') && !PRAGMAS.includes(text.slice('pragma_'.length))) return true
  if (/^(_rxraft|dbstat|sqlite_|pragma_)/.test(text))
    return !canBeTable(tokens, at) && !hasAt(tokens, at + 1, '(')
  return !['create', 'raise'].includes(text) && !isCallAt(tokens, at)
}
