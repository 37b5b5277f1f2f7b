import { defer, of, tap } from 'rxjs'
import { isRaftError } from 'rxraft'
import type { CallLogin } from 'rxraft/internal'
import * as check from '../checks.ts'
import type { LimitResult, Rate } from '../protocol.ts'
import { toPromise, type AbortOptions } from './calls.ts'
import { ownerOf, RECEIPT_ROWS } from './rows.ts'
import type { QueueContext } from './workTypes.ts'

export interface LimitOptions extends Rate, AbortOptions {
  /** How much of `max` this call uses. With 0 it only looks. Default: 1. */
  readonly cost?: number
}

/** What `limit` resolves with. */
export interface LimitReceipt extends LimitResult {
  /** Milliseconds until the window ends, up to a second too many. 0 if none is open. */
  readonly resetAfter: number
  /**
   * Gives the cost of this call back, at most once. Resolves with false if the call has used nothing, or its window has
   * ended. It is not enumerable, so the rest is plain data.
   */
  readonly refund: (options?: AbortOptions) => Promise<boolean>
}

export async function limit(
  { link, name }: Pick<QueueContext, 'link' | 'name'>,
  options: LimitOptions,
): Promise<LimitReceipt> {
  check.rate(options, 'options')
  const { per, max, cost = 1 } = options
  check.whole(0, max)(cost, 'cost')
  const result = await toPromise(link.send({ type: 'limit', name, per, max, cost }), options)
  const { allowed, left, retryAfter, window } = result
  // Earlier rules do not tell an allowed call, and no window lasts longer than `per`.
  const { resetAfter = allowed && left < max ? Math.ceil(per) : retryAfter } = result
  let isOwed = allowed && cost > 0
  const send = (login: CallLogin | undefined) => {
    if (!isOwed || window === undefined) return of(false)
    isOwed = false
    const error = (error: unknown) => (isOwed = isRaftError(error) && error.outcome === 'none')
    return link.send({ type: 'refund', name, per, cost, window }, login).pipe(tap({ error }))
  }
  const refund: LimitReceipt['refund'] = (options) => {
    const login = link.login()
    const send$ = defer(() => send(login))
    return toPromise(isOwed ? link.afterUpgrade(send$, 'refunds') : of(false), options)
  }
  const own = link.boundary.guard(ownerOf('receipt'), RECEIPT_ROWS, { refund })
  const plain = { allowed, left, retryAfter, resetAfter }
  return Object.defineProperty(plain, 'refund', { value: own.refund }) as LimitReceipt
}
