import { isTable } from '../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../lib/protocol/support/values.ts'
import type { Table } from '../../lib/table/publicTable.ts'
import type { Key } from '../../lib/table/types.ts'

type Entry = readonly [key: unknown, value: unknown]

/** V8 keeps an object with more fields as a hash table. */
const MAX_SHAPE = 128

/** All values in an object of a state, and the keys that take memory. Runs no getter and no method of a subclass. */
export function partsOf(value: object): Iterator<unknown> {
  if (isTable(value)) return flat(value as object as Table<Key, unknown>)
  if (isInstance(value, Map)) return flat(Map.prototype.entries.call(value))
  if (isInstance(value, Set)) return flat(Set.prototype.entries.call(value))
  return Array.isArray(value) ? Array.prototype.values.call(value) : fieldsOf(value)
}

function* flat(entries: Iterable<Entry>): Generator<unknown> {
  for (const entry of entries) yield* entry
}

function* fieldsOf(object: object): Generator<unknown> {
  const keys = Object.keys(object)
  for (const key of keys) {
    if (keys.length > MAX_SHAPE) yield key
    yield Object.getOwnPropertyDescriptor(object, key)?.value
  }
}
