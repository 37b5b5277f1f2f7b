import { isAccepted } from '../../../lib/protocol/comparison/acceptance.ts'
import { otherFullMembers } from '../../../lib/protocol/comparison/lostState.ts'
import type { SumAt } from '../../../lib/protocol/comparison/state/replay.ts'
import { ReplayDiffers } from '../../../lib/protocol/errors.ts'
import type { State } from '../../../lib/protocol/state.ts'

// Results leave before their commit, and a commit does not wait for the disk. So a start may run acknowledged commands
// again, with other code. The bookmark has the sum of changes that they gave.

/** The sum that this start must arrive at, if any. */
export function owedSum(state: State): SumAt | undefined {
  const { replay, difference } = state.comparison
  // A replay that corrects a difference is welcome. With peers, an empty database is judged by their votes, and can be copied.
  const isExcused =
    difference !== undefined ||
    replay.warning?.code === 'loss-accepted' ||
    (replay.start?.isEmpty === true && otherFullMembers(state).length > 0)
  return replay.start === undefined || isExcused ? undefined : replay.sum
}

/** Throws `ReplayDiffers`, unless an option accepts the other sum. Returns whether the sums are equal. */
export function checkSum(state: State, [index, since, sum]: SumAt): boolean {
  const owed = owedSum(state)
  if (owed?.[0] !== index || owed[1] !== since || owed[2] === sum) return true
  if (isAccepted(state, index)) return false
  const finding = { where: 'the database', reason: 'database', hasDatabase: true } as const
  throw new ReplayDiffers(index, state.comparison.replay.directory, finding)
}
