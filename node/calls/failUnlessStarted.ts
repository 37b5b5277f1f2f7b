import type { SchedulerLike } from 'rxjs'
import { NotConnected } from '../../lib/protocol/errors.ts'
import type { State } from '../../lib/protocol/state.ts'

export interface StartState {
  readonly state: State
  readonly isStarted: boolean
}

/**
 * Fails a call with `NotConnected` if the node is not started by the end of this turn. It waits that long because
 * `raft$` emits a node before it starts it.
 */
export function failUnlessStarted(
  node: StartState,
  turnScheduler: SchedulerLike,
  fail: (error: Error) => void,
): void {
  if (node.isStarted) return
  turnScheduler.schedule(() => {
    if (!node.isStarted) fail(new NotConnected(node.state.config.id))
  })
}
