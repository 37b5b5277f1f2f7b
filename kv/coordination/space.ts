import type {
  CoordinationCommand,
  CoordinationQuery,
  CoordinationQueryResult,
} from 'rxraft/coordination'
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

const RESERVE_BYTES = 4 * 2 ** 20
/** The memory of a row with the longest names, without a value. */
const ROW_BYTES = 4096

/** Version 0.2 sends neither its process nor the time. */
const isOldStream = (command: CoordinationCommand): boolean =>
  ['schedule', 'fire', 'work'].includes(command.type) && !('process' in command || 'at' in command)

/** A refusal ends a schedule or a worker of version 0.2. So they may store a little more on a full server. */
export function createReserve() {
  let left = RESERVE_BYTES
  return {
    refill: (): undefined => void (left = RESERVE_BYTES),
    covers(command: CoordinationCommand): boolean {
      if (!isOldStream(command)) return false
      left -= ROW_BYTES + (command.type === 'fire' ? (command.add?.job.value.length ?? 0) : 0)
      return left >= 0
    },
  }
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
