import type { Observable } from 'rxjs'
import type { RaftNode } from '../../../lib/types/node.ts'
import type { CheckedStream } from './checkedStream.ts'
import type { Checks } from './checks.ts'
import type { Entrance } from './entrance.ts'
import type { ClientHandlerOptions } from './handlerOptions.ts'
import type { ResponseBudget } from './responseBudget.ts'
import type { ServerRole } from './serverRole.ts'
import type { BatchPerTurn } from './turnBatcher.ts'

/** What all clients of a listener share. */
export interface Listener<C, R, Q, A> {
  readonly node: RaftNode<C, R, Q, A>
  readonly options: ClientHandlerOptions<C, Q, R>
  readonly maxFrameBytes: number
  readonly role: ServerRole
  readonly entrance: Entrance
  readonly checks: Checks
  readonly batch: BatchPerTurn
  readonly budget: ResponseBudget
  readonly answersTo: (query: CheckedStream) => Observable<A>
}
