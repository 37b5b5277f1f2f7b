import { isTable } from '../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../lib/protocol/support/values.ts'
import type { Table } from '../../lib/table/publicTable.ts'
import type { Key } from '../../lib/table/types.ts'

type Entry = readonly [key: unknown, value: unknown]

/** An object of a state that holds other values. */
export interface Container {
  readonly kind: 'table' | 'Map' | 'Set' | 'array' | 'object'
  readonly unit: string
  readonly count: number
  /** Bytes in V8 for each entry, beside its key and its value. */
  readonly entryBytes: number
  /** Whether each entry has a key of its own in memory. */
  readonly hasKeys: boolean
  /** Returns up to `width` entries. */
  readonly sample: (width: number) => Entry[]
  /** All values, and the keys that take memory. */
  readonly parts: () => Iterator<unknown>
}

/** A map or a set has no quick way to its later entries, so a sample comes from so many first ones. */
const MAX_STEPS = 2048

/** V8 keeps an object with more fields as a hash table. */
const MAX_SHAPE = 128

/** Runs no getter and no method of a subclass. */
export function containerOf(value: object): Container {
  if (isTable(value)) return ofTable(value as unknown as Table<Key, unknown>)
  if (isInstance(value, Map)) return ofCollection('Map', Map.prototype, value)
  if (isInstance(value, Set)) return ofCollection('Set', Set.prototype, value)
  return Array.isArray(value) ? ofArray(value) : ofFields(value)
}

/** Both ends, because new rows are often unlike old ones. */
const ofTable = (table: Table<Key, unknown>): Container => ({
  kind: 'table',
  unit: 'rows',
  count: table.size,
  entryBytes: 32 + 96 * table.indexes.length,
  hasKeys: true,
  sample: (width) => [
    ...table.range({ limit: Math.ceil(width / 2) }),
    ...table.range({ limit: Math.floor(width / 2), reverse: true }),
  ],
  parts: () => flat(table),
})

function* flat(entries: Iterable<Entry>): Generator<unknown> {
  for (const entry of entries) yield* entry
}

function ofCollection(
  kind: 'Map' | 'Set',
  prototype: { readonly size: number; entries(): Iterable<Entry> },
  collection: object,
): Container {
  const count = Reflect.get(prototype, 'size', collection)
  const sample = (width: number): Entry[] => {
    const stride = Math.max(1, Math.floor(Math.min(count, MAX_STEPS, width ** 2) / width))
    const entries: Entry[] = []
    let step = 0
    for (const entry of prototype.entries.call(collection))
      if (step++ % stride === 0 && entries.push(entry) === width) break
    return entries
  }
  const unit = kind === 'Map' ? 'entries' : 'items'
  const parts = () => flat(prototype.entries.call(collection))
  return { kind, unit, count, entryBytes: 32, hasKeys: kind === 'Map', sample, parts }
}

const ofArray = (array: readonly unknown[]): Container => ({
  kind: 'array',
  unit: 'items',
  count: array.length,
  entryBytes: 8,
  hasKeys: false,
  sample: (width) => spread(array.length, width).map((at) => [at, fieldOf(array, at)]),
  parts: () => Array.prototype.values.call(array),
})

/** Only a list of all keys tells their number. A command that copies the object costs more. */
function ofFields(object: object): Container {
  const keys = Object.keys(object)
  const hasKeys = keys.length > MAX_SHAPE
  return {
    kind: 'object',
    unit: 'fields',
    count: keys.length,
    entryBytes: hasKeys ? 48 : 8,
    hasKeys,
    sample: (width) =>
      spread(keys.length, width).map((at) => [keys[at], fieldOf(object, keys[at]!)]),
    parts: () => fieldsOf(object, keys, hasKeys),
  }
}

function* fieldsOf(object: object, keys: readonly string[], hasKeys: boolean): Generator<unknown> {
  for (const key of keys) {
    if (hasKeys) yield key
    yield fieldOf(object, key)
  }
}

const fieldOf = (object: object, key: string | number): unknown =>
  Object.getOwnPropertyDescriptor(object, key)?.value

const spread = (count: number, width: number): number[] =>
  Array.from({ length: width }, (_, i) => Math.floor(((i + 0.5) * count) / width))
