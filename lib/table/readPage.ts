import { pageOf } from './pageOf.ts'
import { SCAN, type Scan } from './scans.ts'
import type { Page } from './types.ts'

export type SelectRange = (table: never) => IterableIterator<[unknown, unknown]>

interface Reading {
  readonly page: Page<unknown, unknown>
  /** The only part of the table on which the page depends. `undefined` if that may be any part. */
  readonly scan: Scan | undefined
}

/** Notes what `select` takes from the table, because its bounds, or a nested table, may come from another row. */
export function readPage(table: object, select: SelectRange): Reading {
  const taken: unknown[] = []
  const note = (value: unknown): unknown => (taken.push(value), value)
  const get = (_: object, name: PropertyKey): unknown => {
    const member: unknown = Reflect.get(table, name)
    if (typeof member !== 'function') return note(member)
    return (...args: unknown[]) => note(member.apply(table, args))
  }
  const range = select(new Proxy(table, { get }) as never)
  const page = pageOf(range)
  const tookOnlyRange = taken.length === 1 && taken[0] === range
  return { page, scan: tookOnlyRange ? (range as { [SCAN]?: Scan })[SCAN] : undefined }
}
