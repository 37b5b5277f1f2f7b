// Logs replay with these lists, so a change of them changes results. SQLite's own flag does not serve: aggregates lack
// it, and functions that name the build have it.
import type { Connection } from '../drivers.ts'
import { argumentsAt, hasAt, type Token } from './tokens.ts'

const CORE = `abs char coalesce concat concat_ws format glob hex if ifnull iif instr length like likelihood likely lower
  ltrim max min nullif octet_length printf quote regexp replace round rtrim sign soundex substr substring subtype trim
  typeof unhex unicode unistr unistr_quote unlikely upper zeroblob`
const MATH = `acos acosh asin asinh atan atan2 atanh ceil ceiling cos cosh degrees exp floor ln log log10 log2 mod pi pow
  power radians sin sinh sqrt tan tanh trunc`
const AGGREGATES = `avg count group_concat median percentile percentile_cont percentile_disc string_agg sum total
  cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number`
const JSON_ENDINGS = `array array_insert array_length each error_position extract group_array group_object insert object
  patch pretty quote remove replace set tree type valid`
const INDEXES = `bm25 fts3 fts3tokenize fts4 fts4aux fts5 fts5_get_locale fts5_insttoken fts5_locale fts5vocab highlight
  match matchinfo offsets optimize snippet rtree rtree_i32 rtreecheck geopoly geopoly_area geopoly_bbox geopoly_blob
  geopoly_ccw geopoly_contains_point geopoly_group_bbox geopoly_json geopoly_overlap geopoly_regular geopoly_svg
  geopoly_within geopoly_xform`
const LIBSQL = `atn2 charindex cot coth difference generate_series leftstr libsql_vector_idx lower_quartile mode padc padl
  padr proper regexpi replicate reverse rightstr sha3 square stdev strfilter upper_quartile uuid_blob uuid_str variance
  vector vector16 vector1bit vector32 vector64 vector8 vector_distance_cos vector_distance_l2 vector_extract vectorb16`
const FROM_THE_LOG = 'date datetime julianday strftime time timediff unixepoch random randomblob'

const DETERMINISTIC = new Set([
  ...[CORE, MATH, AGGREGATES, INDEXES, LIBSQL, FROM_THE_LOG, 'json jsonb'].join(' ').split(/\s+/),
  ...JSON_ENDINGS.split(/\s+/).flatMap((ending) => [`json_${ending}`, `jsonb_${ending}`]),
])

/** The functions and virtual tables of this build that are not known to be deterministic. */
export function unknownFunctions(connection: Connection): ReadonlySet<string> {
  const sql = `select name from pragma_function_list
    union select name from pragma_module_list where name not glob 'pragma_*'`
  const names = connection.prepare(sql).rows([]).flat() as string[]
  return new Set(names.filter((name) => !DETERMINISTIC.has(name)))
}

const BEFORE_A_TABLE = ['into', 'table', 'view', 'exists', 'references', 'as', '.']

/** A table with its columns looks like a call, and is none. */
export function isCallAt(tokens: readonly Token[], at: number): boolean {
  const { kind } = tokens[at]!
  if ((kind !== 'word' && kind !== 'quoted') || !hasAt(tokens, at + 1, '(')) return false
  if (BEFORE_A_TABLE.some((word) => hasAt(tokens, at - 1, word))) return false
  const isIndex = hasAt(tokens, 1, 'index') || hasAt(tokens, 1, 'unique', 'index')
  if (isIndex && hasAt(tokens, at - 1, 'on')) return false
  // In `with name (a, b) as (`, each column is one token.
  const end = at + 2 + 2 * argumentsAt(tokens, at).length
  return !['(', 'materialized', 'not'].some((next) => hasAt(tokens, end - 1, ')', 'as', next))
}

/** The names that a statement calls. */
export const callsIn = (tokens: readonly Token[]): string[] =>
  tokens.filter((_, at) => isCallAt(tokens, at)).map(({ text }) => text)
