import type { CoordinationQuery, CoordinationQueryResult } from 'rxraft/coordination'
import {
  formatBytes,
  formatCount,
  formatList,
} from '../../extensions/admin/overview/view/format.ts'
import type { StoreNode } from '../store/types.ts'

/** Returns `undefined` while the server catches up after its start. Afterwards, it answers a stale query at once. */
export function readNow<T extends 'grows' | 'space'>(
  node: Pick<StoreNode, 'query'>,
  query: CoordinationQuery & { readonly type: T },
): CoordinationQueryResult<T> | undefined {
  let result: unknown
  node
    .query(['coordination', query], { consistency: 'stale' })
    .subscribe({ next: (value) => (result = value), error: () => undefined })
    .unsubscribe()
  return result as CoordinationQueryResult<T> | undefined
}

/** Smaller uses are not why a server is full. */
const MIN_BYTES = 256 * 1024

/** A sentence to append, or nothing. Clients with a prefix must not learn the names of queues. */
export function describeSpace(node: Pick<StoreNode, 'query'>, hasNames: boolean): string {
  const uses = (readNow(node, { type: 'space' }) ?? []).filter(({ bytes }) => bytes >= MIN_BYTES)
  const parts = uses.slice(0, 3).map(({ kind, queue, count, bytes }) => {
    const place = queue === undefined ? '' : ` of ${hasNames ? JSON.stringify(queue) : 'one queue'}`
    return `${formatBytes(bytes)} in ${formatCount(count)} ${kind}${place}`
  })
  return parts.length === 0 ? '' : `. Besides keys, you can delete about ${formatList(parts)}`
}
