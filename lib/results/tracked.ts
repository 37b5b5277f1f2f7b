// A machine names what a query has read and what commands have written, such as its parts or the tables of its database.
import type { Index } from '../protocol/types.ts'
import type { Awaitable } from '../types/durableMachine.ts'

/** The result of a query, and what can change it. */
export interface Tracked {
  readonly result: unknown
  /** Without names, any entry can. */
  readonly names?: readonly string[] | undefined
  /** Whether the names are complete only if the query is pure. */
  readonly assumesPurity?: boolean
}

/** For each name, the last entry that has written it. */
export type Written = ReadonlyMap<string, Index>

/** Whether an entry after `index` has written one of these names. */
export const isWrittenAfter = (written: Written, names: readonly string[], index: Index): boolean =>
  names.some((name) => (written.get(name) ?? 0) > index)

export interface Tracking {
  readonly written: Written
  query(query: unknown, isPure: boolean): Awaitable<Tracked>
}

const TRACKING = /* @__PURE__ */ Symbol.for('rxraft.tracking')

/** Marks the function and not its machine, because a wrapper with another `query` may read anything. */
export const withTracking = <F extends object>(query: F, tracking: Tracking): F =>
  Object.assign(query, { [TRACKING]: tracking })

export const trackingOf = ({ query }: { readonly query?: unknown }): Tracking | undefined =>
  (query as { readonly [TRACKING]?: Tracking } | undefined)?.[TRACKING]

/** A database that `combine` tells which part is using it. */
export interface SharedByParts {
  usePart?(name: string): void
}
