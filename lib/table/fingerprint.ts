// Servers of different releases compare these fingerprints, so they are a format, with the limits of the search.
import { fnv1a } from '../protocol/support/fnv1a.ts'
import { isTable, TABLE, type TableHashes } from '../protocol/support/tableMark.ts'
import { isInstance } from '../protocol/support/values.ts'
import { usesTables } from './tree.ts'

/** The search passes over a larger object, array or map. */
const MAX_PARTS = 1024

/** It ends before the level at which it would have seen more values. */
const MAX_VALUES = 16 * 1024

/** A reducer, or what `combine` makes of several. */
interface Fingerprinted<S> {
  readonly initial?: unknown
  fingerprint?(state: S): number | string
  readonly restore?: unknown
  readonly parts?: Readonly<Record<string, Fingerprinted<unknown>>>
}

export const mayHaveFingerprints = (machine: Fingerprinted<never>): boolean =>
  machine.fingerprint !== undefined || usesTables()

/** What servers of release 0.4 compare: the machine's own fingerprint, joined with that of its tables. `undefined` if it has neither. */
export function fingerprintOf<S>(machine: Fingerprinted<S>, state: S): string | undefined {
  const own = machine.fingerprint && String(machine.fingerprint(state))
  const sums = usesTables() ? sumsOf(machine, state) : []
  if (sums.length === 0) return own
  // A plain sum would miss a row that is in the wrong table.
  const ofTables = sums.reduce((all, sum) => (all + fnv1a(String(sum))) >>> 0, 0)
  return String(own === undefined ? ofTables : fnv1a(`${own} ${ofTables}`))
}

/** The state of a machine with `restore` may hold what differs between servers, such as a cache. */
function sumsOf({ restore, parts }: Fingerprinted<never>, state: unknown): readonly number[] {
  if (restore === undefined) return sumsIn(state).map(({ sum }) => sum)
  const states = Object(state) as Readonly<Record<string, unknown>>
  return Object.entries(parts ?? {}).flatMap(([name, part]) => sumsOf(part, states[name]))
}

/** Searches level by level, so that neither the order of fields nor shared objects change what it finds. */
export function sumsIn(state: unknown): readonly TableHashes[] {
  const tables: TableHashes[] = []
  let left = MAX_VALUES
  for (let level = [state]; level.length > 0 && left >= 0;) {
    const next: unknown[] = []
    for (const value of level) {
      if (isTable(value)) tables.push(value[TABLE])
      else if (next.length <= left) next.push(...partsOf(value))
    }
    left -= next.length
    level = next
  }
  return tables
}

function partsOf(value: unknown): Iterable<unknown> {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return []
  if (Array.isArray(value)) return value.length > MAX_PARTS ? [] : (value as unknown[])
  if (isInstance(value, Map)) return value.size > MAX_PARTS ? [] : value.values()
  // A snapshot keeps no further fields of these.
  if ([Set, Date, RegExp, Error].some((type) => isInstance<object>(value, type))) return []
  const parts = Object.values<unknown>(value as Record<string, unknown>)
  return parts.length > MAX_PARTS ? [] : parts
}
