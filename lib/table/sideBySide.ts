import { isTable } from '../protocol/support/tableMark.ts'
import { compareKeys, toKey, type TreeKey } from './keys.ts'
import type { RowChange } from './types.ts'

export type AnyRows = ReadonlyMap<unknown, unknown>
export type Change = RowChange<unknown, unknown>

/** Yields each key of either side, in order. */
export function* sideBySide(before: AnyRows, after: AnyRows): Generator<Change> {
  const [olds, nexts] = [inOrder(before), inOrder(after)]
  let [old, next] = [olds.next().value, nexts.next().value]
  while (old !== undefined || next !== undefined) {
    const order = old === undefined ? 1 : next === undefined ? -1 : compareKeys(old[0], next[0])
    yield {
      key: (order > 0 ? next! : old!)[0],
      before: order > 0 ? undefined : old![1],
      after: order < 0 ? undefined : next![1],
    }
    if (order <= 0) old = olds.next().value
    if (order >= 0) next = nexts.next().value
  }
}

type Entry = readonly [TreeKey, unknown]

function inOrder(rows: AnyRows): Iterator<Entry, undefined> {
  if (isTable(rows)) return rows.entries() as Iterator<Entry, undefined>
  const entries = Array.from(rows, ([key, row]): Entry => [toKey(key), row])
  return entries.sort((a, b) => compareKeys(a[0], b[0])).values()
}
