// All keys between two bounds begin with the values that these bounds share. So a row finds its ranges by its prefixes.
import { pairOf } from './indexes.ts'
import { fieldsOf } from './indexNames.ts'
import type { TreeKey } from './keys.ts'
import type { Scan } from './scans.ts'
import type { RowChange } from './types.ts'

type Change = RowChange<TreeKey, unknown>

/** Finds the watchers whose range a change can touch, at a cost that does not grow with the others. */
export class RangeWatchers<W> {
  /** By index, and then by prefix. The index `undefined` is the order of the keys. */
  readonly #indexes = new Map<string | undefined, Map<string, Set<W>>>()

  /** Without a scan, it watches the whole table. Returns a function that removes the watcher. */
  add(watcher: W, scan: Scan | undefined): () => void {
    const index = scan?.order.method === 'range' ? undefined : scan?.order.index
    const [lows, highs] = [prefixesOf(scan?.span.low?.key), prefixesOf(scan?.span.high?.key)]
    const prefix = lows.filter((low, i) => low === highs[i]).at(-1)!
    const prefixes = this.#indexes.get(index) ?? new Map<string, Set<W>>()
    const watchers = prefixes.get(prefix) ?? new Set()
    this.#indexes.set(index, prefixes.set(prefix, watchers.add(watcher)))
    return () => {
      if (!watchers.delete(watcher)) return
      if (watchers.size === 0) prefixes.delete(prefix)
      if (prefixes.size === 0) this.#indexes.delete(index)
    }
  }

  *touchedBy(changes: readonly Change[]): Generator<W> {
    for (const [index, prefixes] of this.#indexes)
      for (const prefix of changedPrefixes(index, changes) ?? prefixes.keys())
        yield* prefixes.get(prefix) ?? []
  }
}

/** Returns `undefined` if the index cannot take a row, which a late index reports only at its next use. */
function changedPrefixes(index: string | undefined, changes: readonly Change[]) {
  if (index === undefined) return new Set(changes.flatMap(({ key }) => prefixesOf(key)))
  const fields = fieldsOf(index)
  const pairsOf = ({ key, before, after }: Change) =>
    [before, after].map((row) => pairOf(fields, key, row))
  try {
    return new Set(changes.flatMap(pairsOf).flatMap(prefixesOf))
  } catch {
    return undefined
  }
}

/** Bounds the work for a key that is a long list. */
const MAX_TOKENS = 16

/** Begins with the empty prefix, which every key has. */
function prefixesOf(key: TreeKey | undefined): string[] {
  const tokens = key === undefined ? [] : tokensOf(key).slice(0, MAX_TOKENS)
  let prefix = ''
  return ['', ...tokens.map((token) => (prefix += `${token},`))]
}

function tokensOf(key: TreeKey): string[] {
  if (typeof key === 'object') return ['[', ...key.flatMap(tokensOf), ']']
  return [typeof key === 'string' ? JSON.stringify(key) : String(key)]
}
