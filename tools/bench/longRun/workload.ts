/** What the pages, the replicas and the ledger of the long run agree on. Each write has its own number. */

export const CLUSTER = 'long-run'
export const USERS = 100
export const WRITES_PER_PAGE = 5
const ROWS_PER_USER = 10

export const SCHEDULES = Array.from({ length: 10 }, (_, i) => `report ${i}`)
export const FIRING_MS = 10_000

/** The count and the sum of the numbers of a row's writes, so that a lost or a repeated write shows. */
export interface Totals {
  readonly count: number
  readonly sum: number
}

export const userOf = (write: number): number => Math.floor(write / WRITES_PER_PAGE) % USERS

export function rowOf(write: number): number {
  const visit = Math.floor(write / WRITES_PER_PAGE / USERS)
  return userOf(write) + USERS * ((write + visit) % ROWS_PER_USER)
}

export const addsJob = (write: number): boolean => write % WRITES_PER_PAGE === 0

/** A run of a handler in a replica. */
export type Effect =
  | { readonly type: 'delivery'; readonly write: number; readonly index: number }
  | { readonly type: 'job'; readonly write: number }
  | { readonly type: 'firing'; readonly name: string; readonly due: number }
