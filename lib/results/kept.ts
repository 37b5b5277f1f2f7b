// The rules for results that a node keeps for retries and consumers.
import { isReplay, isSingleUse, rewound, withReplays } from './iterators.ts'
import { contains, hasIterator, isObject, partsOf, showsIterator } from './search.ts'

/** An iterator over a table would put its rows into a snapshot once for each command. */
const MAX_STORED_ITEMS = 1000

/** Makes the iterators of a new result readable more than once. Call it before the caller gets the result. */
export function shareResult(
  applied: { readonly ok: boolean; result?: unknown },
  search = showsIterator,
): void {
  if (!applied.ok || !search(applied.result)) return
  try {
    applied.result = withReplays(applied.result)
  } catch {
    // A getter of the result has thrown, and the command has taken effect all the same.
  }
}

/** Stands for a result that its first reader may have used up. */
export const UNKEPT = Symbol('unkept')

/** Returns a result for one more reader, or `UNKEPT`. */
export function resultAgain(result: unknown): unknown {
  if (!hasIterator(result)) return result
  try {
    return contains(result, isSingleUse) ? UNKEPT : rewound(result)
  } catch {
    return UNKEPT
  }
}

/** Whether a snapshot, a backup or a database may have this result. */
export function isStorable(result: unknown): boolean {
  if (!isObject(result)) return true
  let left = MAX_STORED_ITEMS
  const isUnfit = (part: object): boolean => {
    if (isReplay(part)) left -= part.itemsUpTo(left)?.length ?? Infinity
    return left < 0 || isSingleUse(part)
  }
  const withItems = (part: object): Iterable<unknown> =>
    isReplay(part) ? part.toJSON() : partsOf(part)
  try {
    return !contains(result, isUnfit, withItems)
  } catch {
    return false
  }
}
