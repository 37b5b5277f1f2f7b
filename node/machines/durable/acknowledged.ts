import { isAccepted } from '../../../lib/protocol/comparison/acceptance.ts'
import { otherFullMembers } from '../../../lib/protocol/comparison/lostState.ts'
import { missedError, OTHER_SUM } from '../../../lib/protocol/comparison/startCheck.ts'
import type { SumAt } from '../../../lib/protocol/comparison/state/replay.ts'
import type { State } from '../../../lib/protocol/state.ts'

// Results leave before their commit, and a commit does not wait for the disk. So a start may run acknowledged commands
// again, with other code. The bookmark has the sum of changes that they gave.

/** The sum that this start must arrive at, if any. */
export function owedSum(state: State): SumAt | undefined {
  const { replay, difference } = state.comparison
  // A replay that corrects a difference is welcome.
  const isExcused = difference !== undefined || replay.warning?.code === 'loss-accepted'
  return replay.start === undefined || isExcused ? undefined : replay.sum
}

export function compareSum(state: State, [index, since, sum]: SumAt) {
  const owed = owedSum(state)
  if (owed?.[0] !== index || owed[1] !== since || owed[2] === sum) return 'equal'
  return isAccepted(state, index) ? 'accepted' : 'missed'
}

/** Throws `ReplayDiffers`, unless the database was empty and has peers, who can confirm or replace it. */
export function requirePeers(state: State): void {
  const { start, sum } = state.comparison.replay
  if (start?.isEmpty !== true || otherFullMembers(state).length === 0)
    throw missedError(state, OTHER_SUM, sum![0])
}
