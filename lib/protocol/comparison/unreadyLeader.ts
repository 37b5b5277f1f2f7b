import { yieldsLeadership } from '../additions/health/readiness.ts'
import { isStuck } from '../additions/health/stuckDisk.ts'
import { transferToAny } from '../leadership/transfer.ts'
import { fullVoters } from '../members.ts'
import type { State } from '../state.ts'
import type { Turn } from '../turn.ts'
import type { Millis, NodeId } from '../types.ts'
import { peerOf } from './peers.ts'
import { beginPoll, poll, setPoll, waited } from './poll.ts'
import { ASK_MS } from './state/comparison.ts'

/**
 * A leader that cannot answer its callers, for whatever reason, transfers its leadership to a voter that can. Without one it
 * goes on leading: its log may be the only whole one, and repairs and checks need their entries.
 */

/** Runs at the end of every turn. */
export function transferIfUnready(turn: Turn): Turn {
  const { state } = turn
  const { role, config, comparison, commitIndex } = state
  const isCounting = comparison.polls.unready!.since !== Infinity
  // The time begins anew after a transfer that fails, because no follower can propose during one.
  if (role.type !== 'leader' || role.transfer !== undefined || !yieldsLeadership(state))
    return isCounting ? setPoll(turn, 'unready', { since: Infinity }) : turn
  if (config.compares !== true) return turn
  if (!isCounting) return beginPoll(turn, 'unready')
  if (waited(turn, 'unready') < timeoutOf(state) || role.pendingChange !== undefined) return turn
  const able = role.progress
    .filter((peer) => peer.match >= commitIndex && !isStuck(peer) && hasShownItCan(turn, peer.id))
    .map(({ id }) => id)
  // A peer that gets a question concludes that its sender has a state again.
  const asked = comparison.repair?.loss ? turn : poll(turn, 'unready', fullVoters(state.members))
  return transferToAny(asked, able)
}

/** A short repair repeats its request twice, and should cost no election. */
const timeoutOf = ({ config }: State): Millis => config.electionTimeoutMax + 2 * ASK_MS

function hasShownItCan({ state, at }: Turn, id: NodeId): boolean {
  const { report, isLost } = peerOf(state, id)
  if (state.comparison.repair?.loss) return isLost === false
  return report?.isServing === true && at - report.askedAt < timeoutOf(state)
}
