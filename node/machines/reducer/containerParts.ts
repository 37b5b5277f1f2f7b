import { isTable, TABLE, type MarkedTable } from '../../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { entryAt } from '../../../lib/table/entryAt.ts'
import type { TableInternals } from '../../../lib/table/table.ts'

export type Entry = readonly [key: unknown, value: unknown]

/** The entries of a table, a map, a set, an array or an object. Reading them runs no getter and no method of a subclass. */
export interface Parts {
  readonly count: number
  /** The least bytes in V8 for each entry, beside its key and its value. */
  readonly entryBytes: number
  /** Whether the keys are data, and not the names of a shape. */
  readonly hasKeys: boolean
  /** The entries that a sample has to pass. */
  readonly skips: number
  readonly all: () => Iterable<Entry>
  /** Returns the entries at these ascending positions. */
  readonly at: (positions: readonly number[]) => readonly Entry[]
}

/** V8 keeps an object with more fields as a hash table. */
const MAX_SHAPE = 128

export function partsOf(value: object): Parts {
  if (isTable(value)) return ofTable(value)
  if (isInstance(value, Map)) return ofCollection(Map.prototype, value, true)
  if (isInstance(value, Set)) return ofCollection(Set.prototype, value, false)
  return ofFields(value, Array.isArray(value) ? undefined : Object.keys(value))
}

/** Entries from the whole container, in two halves that each cover it. */
export function sampleOf({ count, at }: Parts, width: number): Entry[] {
  const entries = at(
    Array.from({ length: width }, (_, i) => Math.floor(((i + 0.5) * count) / width)),
  )
  return [0, 1].flatMap((half) => entries.filter((_, i) => i % 2 === half))
}

function ofTable(table: MarkedTable): Parts {
  const { tree } = table[TABLE] as TableInternals
  const all = () => tree.entries()
  const at: Parts['at'] = (positions) => {
    const entries = positions.map((position) => entryAt(tree, position))
    return entries.every((entry) => entry !== undefined) ? entries : pick(all(), positions)
  }
  return { count: tree.size, entryBytes: 16, hasKeys: true, skips: 0, all, at }
}

function ofCollection(
  prototype: { readonly size: number; entries(): Iterable<Entry> },
  collection: object,
  hasKeys: boolean,
): Parts {
  const count = Reflect.get(prototype, 'size', collection)
  const all = () => prototype.entries.call(collection)
  const at: Parts['at'] = (positions) => pick(all(), positions)
  return { count, entryBytes: hasKeys ? 28 : 20, hasKeys, skips: count, all, at }
}

function pick(entries: Iterable<Entry>, positions: readonly number[]): Entry[] {
  const picked: Entry[] = []
  let position = 0
  for (const entry of entries) if (position++ === positions[picked.length]) picked.push(entry)
  return picked
}

/** An array has no `keys`. */
function ofFields(object: object, keys: readonly string[] | undefined): Parts {
  const count = (keys ?? (object as unknown[])).length
  const hasKeys = keys !== undefined && count > MAX_SHAPE
  const entryOf = (position: number): Entry => {
    const key = keys?.[position] ?? position
    return [key, Object.getOwnPropertyDescriptor(object, key)?.value]
  }
  return {
    count,
    entryBytes: hasKeys ? 24 : 8,
    hasKeys,
    // Listing the keys of a hash table sorts them.
    skips: hasKeys ? 16 * count : 0,
    all: () => eachOf(count, entryOf),
    at: (positions) => positions.map(entryOf),
  }
}

function* eachOf(count: number, entryOf: (position: number) => Entry): Generator<Entry> {
  for (let position = 0; position < count; position++) yield entryOf(position)
}
