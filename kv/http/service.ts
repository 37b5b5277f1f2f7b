import { firstValueFrom } from 'rxjs'
import { queryOptionsOf } from '../../extensions/admin/http/parameters.ts'
import type { ChangeBuffer } from '../changes/changeBuffer.ts'
import type { Limits } from '../limits/limits.ts'
import type { LogClock } from '../store/clock.ts'
import type { QueryResult, Query, StoreNode } from '../store/types.ts'
import { endOfTurn } from './turnBatch.ts'

/** What the routes for keys use. */
export interface KeyServices {
  readonly node: StoreNode
  readonly changes: ChangeBuffer
  readonly clock: Pick<LogClock, 'now'>
  /** Memory and disk space. Default: no limits. */
  readonly limits?: Pick<Limits, 'usage' | 'refusal' | 'isCritical'>
  /** Maximum size of a value, in bytes. */
  readonly maxValueBytes: number
  /** Milliseconds between keep-alives of a watch. Default: 5,000. */
  readonly keepAlive?: number
  /** Milliseconds without a leader after which a watch ends. Default: 5,000. */
  readonly leaderTimeout?: number
}

/** Queries the store with the consistency that the parameters ask for. */
export async function query(
  { node }: KeyServices,
  params: URLSearchParams,
  storeQuery: Query,
): Promise<QueryResult> {
  const options = queryOptionsOf(params)
  await endOfTurn()
  return firstValueFrom(node.query(storeQuery, options))
}
