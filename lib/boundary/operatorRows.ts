import { asyncScheduler, type Observable, type SchedulerLike } from 'rxjs'
import type { Millis } from '../protocol/types.ts'
import { boundaryOf, boundMember } from './boundary.ts'
import type { Row } from './row.ts'

/** One row for each operator that takes a node. */
const OPERATOR_ROWS = {
  commitsFrom: { kind: 'stream', takes: 2 },
  leaderChanges: { kind: 'stream', takes: 1, copies: 'value' },
  whileLeader: { kind: 'stream', takes: 2 },
  proposeWhenDue: { kind: 'stream', takes: 2 },
  propose: { kind: 'call', takes: 1, hasOptions: true },
  query: { kind: 'call', takes: 1, hasOptions: true },
} satisfies Record<string, Row>

/** Gives the result of an operator the laws of its node, which is the first of its `values`. A mock of a node has none. */
export function guarded<T>(
  name: keyof typeof OPERATOR_ROWS,
  values: readonly [node: object, ...unknown[]],
  source$: Observable<T>,
): Observable<T> {
  const boundary = boundaryOf(values[0])
  boundary?.checkArguments(name, OPERATOR_ROWS[name], values)
  return boundary?.observable(`${name}()`, OPERATOR_ROWS[name], source$) ?? source$
}

/** A mock of a node has no options. */
const MOCK_TIMEOUT_MS = 5_000

/** Returns the clock of a node, and the default timeout of one kind of call. */
export function timingOf(
  node: object,
  call: 'propose' | 'query',
): { readonly scheduler: SchedulerLike; readonly timeout: Millis } {
  const { scheduler = asyncScheduler, timeouts } = boundaryOf(node)?.timing ?? {}
  return { scheduler, timeout: timeouts?.[call] ?? MOCK_TIMEOUT_MS }
}

/** Returns a member of a node for the use of rxraft itself: see `Boundary.inner`. */
export const innerOf = <N extends object, K extends keyof N>(node: N, key: K): N[K] =>
  boundaryOf(node)?.inner(node, key) ?? boundMember(node, key)
