import { itemAt } from '../../lib/protocol/support/itemAt.ts'
import { encodeState } from '../../lib/codec/encodeState.ts'
import type { MarkedTable } from '../../lib/protocol/support/tableMark.ts'
import { isSameRow } from '../../lib/table/sameRow.ts'

/** A list is from `flatten`. A result that cannot be encoded has no content to compare, and always counts as new. */
export type Content = unknown[] | Outline | undefined

/** The bytes have a number in place of each table, so that no rows are read. */
interface Outline {
  readonly bytes: Uint8Array
  tables: readonly MarkedTable[]
}

/** An unchanged result keeps the content of the last, so that each subscriber compares only a reference. */
export function latestContent(last: Content, next: Content): Content {
  // The copy has no spare capacity.
  if (!isSameContent(last, next)) return Array.isArray(next) ? next.slice() : next
  // The next tables are made from the latest, and older ones would stay in memory.
  if (!Array.isArray(last)) last!.tables = (next as Outline).tables
  return last
}

export function contentOf(result: unknown): Content {
  const tables: MarkedTable[] = []
  try {
    const bytes = encodeState(result, (table) => tables.push(table))
    return { bytes: new Uint8Array(bytes), tables }
  } catch {
    return undefined
  }
}

export function isSameContent(a: Content, b: Content): boolean {
  if (a === undefined || b === undefined) return false
  if (a === b) return true
  if (Array.isArray(a) || Array.isArray(b))
    return Array.isArray(a) && Array.isArray(b) && isSameList(a, b)
  return (
    isSameList(a.bytes, b.bytes) && a.tables.every((table, i) => isSameTable(table, b.tables[i]!))
  )
}

function isSameList(a: ArrayLike<unknown>, b: ArrayLike<unknown>): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (!Object.is(itemAt(a, i), itemAt(b, i))) return false
  return true
}

const isSameTable = (a: MarkedTable, b: MarkedTable): boolean =>
  String(a.indexes) === String(b.indexes) && isSameRow(a, b)
