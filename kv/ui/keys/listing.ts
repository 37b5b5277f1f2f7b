import type { Encoded } from '../../../extensions/admin/http/values.ts'
import { compareKeys } from '../../store/keys.ts'

/** Keys on one page. */
export const PAGE_SIZE = 100

export interface Item extends Encoded {
  readonly key: string
  readonly version: number
  /** Seconds that the key had left at `at`. */
  readonly ttl?: number
  /** When the page received it, on the browser's clock. */
  readonly at: number
}

export type KeyChange =
  | (Item & { readonly type: 'put' })
  | (Pick<Item, 'key' | 'version' | 'at'> & { readonly type: 'delete'; readonly expired?: true })

/** All keys with a prefix in one range, as of one log entry. */
export interface Listing {
  readonly prefix: string
  readonly after: string
  /** The last key of the range. `undefined` if no keys follow. */
  readonly until: string | undefined
  readonly items: readonly Item[]
  readonly index: number
}

/** The listing after these changes. A range with too many keys becomes shorter. */
export function withChanges(listing: Listing, changes: readonly KeyChange[]): Listing {
  const { after, until } = listing
  const byKey = new Map(listing.items.map((item) => [item.key, item]))
  for (const change of changes) {
    const { key } = change
    if (change.type === 'delete') byKey.delete(key)
    else if (compareKeys(key, after) > 0 && compareKeys(key, until ?? key) <= 0)
      byKey.set(key, change)
  }
  const items = [...byKey.values()].sort((a, b) => compareKeys(a.key, b.key)).slice(0, PAGE_SIZE)
  return {
    ...listing,
    items,
    until: byKey.size > PAGE_SIZE ? items.at(-1)!.key : until,
    index: changes.at(-1)?.version ?? listing.index,
  }
}

/** `undefined` if the key does not expire. */
export const secondsLeft = ({ ttl, at }: Item, now: number): number | undefined =>
  ttl === undefined ? undefined : Math.max(1, Math.ceil(ttl - (now - at) / 1_000))
