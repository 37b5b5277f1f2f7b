// Indexes belong to the code: a restored table gets those that the initial state has at its path.
import { isTable, TABLE, type MarkedTable } from '../../../lib/protocol/support/tableMark.ts'
import type { TableInternals } from '../../../lib/table/table.ts'
import { usesTables } from '../../../lib/table/tree.ts'
import { describePath, replaceAt, tablesIn, valueAt, type Path } from './tablePaths.ts'

/** The names of the indexes of each table, by the JSON of its path. Snapshots keep it, so it is a format. */
export type DeclaredIndexes = Readonly<Record<string, readonly string[]>>

export function declaredIndexes(initial: unknown): DeclaredIndexes {
  const tables = usesTables() ? [...tablesIn(initial)] : []
  return Object.fromEntries(
    tables.map(([path, { indexes }]) => [JSON.stringify(path), [...indexes]]),
  )
}

/**
 * Applies to a restored state what the code has changed since the snapshot, and returns that state. Changes its
 * containers in place, unless they are frozen. Without `before`, it only adds. Throws `TypeError` for a row that a new
 * index cannot take.
 */
export function* alignIndexes(
  state: unknown,
  now: DeclaredIndexes,
  before: DeclaredIndexes | undefined,
): Generator<void, unknown> {
  let aligned = state
  for (const [id, declared] of Object.entries(now)) {
    const path = JSON.parse(id) as Path
    const table = valueAt(aligned, path)
    if (!isTable(table)) continue
    // A handler may have given the table other indexes, so only the edits of the code count.
    const earlier = before?.[id] ?? []
    const kept = table.indexes.filter((name) => declared.includes(name) || !earlier.includes(name))
    const added = declared.filter((name) => !earlier.includes(name) && !kept.includes(name))
    const next = yield* reindex(table, [...kept, ...added], path)
    if (next !== table) aligned = replaceAt(aligned, path, next)
  }
  return aligned
}

function* reindex(table: MarkedTable, names: readonly string[], path: Path) {
  const { withIndexes } = table[TABLE] as TableInternals
  return yield* withIndexes(names, describePath(path))
}
