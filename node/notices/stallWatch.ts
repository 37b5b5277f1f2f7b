import { leaderOf, type State } from '../../lib/protocol/state.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Millis, Term } from '../../lib/protocol/types.ts'

/**
 * Writes a notice when the event loop stalls and a leadership ends right after. It needs no timer: a server with peers
 * and a leader makes steps all the time, so a long gap between two is a stall.
 */
export function stallWatch(
  notice: (message: string) => void,
): (step: Pick<Step, 'at' | 'state'>) => void {
  let previous: { at: Millis; state: State } | undefined
  let stall: { readonly length: Millis; readonly end: Millis; readonly term: Term } | undefined
  return ({ at, state }) => {
    if (previous !== undefined && at - previous.at > longestGap(previous.state)) {
      stall = { length: at - previous.at, end: at, term: previous.state.term }
    }
    previous = { at, state }
    if (stall === undefined || state.term === stall.term) return
    if (at - stall.end < 4 * state.config.electionTimeoutMax) {
      notice(
        `the event loop stalled for ${Math.round(stall.length)} ms, and an election followed: ` +
          'if the application has blocked it, run the node in a thread with startThread() of rxraft/thread. Otherwise raise `electionTimeout` above that time',
      )
    }
    stall = undefined
  }
}

function longestGap(state: State): Millis {
  const { role, members, config } = state
  if (members.voters.length < 2 || leaderOf(state) === undefined) return Infinity
  const gap = role.type === 'leader' ? config.electionTimeoutMin : 2 * config.electionTimeoutMax
  return gap + (config.grace ?? 0)
}
