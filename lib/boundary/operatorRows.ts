import type { Observable } from 'rxjs'
import { boundaryOf, boundMember } from './boundary.ts'
import type { Row } from './row.ts'

/** One row for each operator that takes a node. */
const OPERATOR_ROWS = {
  commitsFrom: { kind: 'stream' },
  leaderChanges: { kind: 'stream', copies: 'value' },
  whileLeader: { kind: 'stream' },
  propose: { kind: 'call' },
  query: { kind: 'call' },
} satisfies Record<string, Row>

/** Gives the result of an operator the laws of its node. A mock of a node has none. */
export const guarded = <T>(
  name: keyof typeof OPERATOR_ROWS,
  node: object,
  source$: Observable<T>,
): Observable<T> =>
  boundaryOf(node)?.observable(`${name}()`, OPERATOR_ROWS[name], source$) ?? source$

/** Returns a member of a node for the use of rxraft itself: see `Boundary.inner`. */
export const innerOf = <N extends object, K extends keyof N>(node: N, key: K): N[K] =>
  boundaryOf(node)?.inner(node, key) ?? boundMember(node, key)
