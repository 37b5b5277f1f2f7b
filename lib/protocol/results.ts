import type { AppliedEvent } from './events.ts'
import { patchTurn, update, type Turn } from './turn.ts'

/**
 * Results of the state machine pass through the reducer, so that reads, commits and `trace$` see them in one order. Results of
 * commands that ran before a snapshot replaced the state are reported, too.
 */
export function reportResults(turn: Turn, { index, batches, took = 0 }: AppliedEvent): Turn {
  const appliedIndex = Math.max(turn.state.appliedIndex, index)
  const advanced = update(turn, { appliedIndex, applyTime: turn.state.applyTime + took })
  return patchTurn(advanced, { applied: [...turn.applied, ...batches] })
}
