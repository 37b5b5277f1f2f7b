import type { State } from '../../state.ts'
import type { Notice } from '../../storage.ts'
import { update, type Turn } from '../../turn.ts'
import type { Millis } from '../../types.ts'

/**
 * A silent leader is more often paused than dead, so its followers wait `grace` longer than their election timeout. A
 * process that ends closes its connections, and that ends the grace. Only timers read it: votes and leases keep their bounds.
 */

/** Notes that the connection to the leader has closed, or is open again. */
export function noteConnection(turn: Turn, { source, code, peer }: Notice): Turn {
  const { role, config, lastContact } = turn.state
  if (config.grace === undefined || source !== 'transport') return turn
  if (role.type !== 'follower' || peer === undefined || peer !== role.leader) return turn
  const { outage } = role
  if (code === 'peer-connected' && outage?.until === Infinity)
    return update(turn, { role: { ...role, outage: { ...outage, until: turn.at } } })
  if (code !== 'peer-disconnected' && code !== 'peer-down') return turn
  const since = outage !== undefined && lastContact < outage.until ? outage.since : turn.at
  return update(turn, { role: { ...role, outage: { since, until: Infinity } } })
}

/** How much longer than its election timeout this server waits for its leader. */
export function graceOfLeader({ role, config, lastContact }: State): Millis {
  const { grace = 0, electionTimeoutMin } = config
  if (role.type !== 'follower' || role.leader === undefined) return 0
  // The silence begins with the last bytes of a message that is still arriving.
  const arriving = Math.max(0, (role.arrivingAt ?? lastContact) - lastContact)
  // A restarted leader connects again, and leads no more: only its next message shows that it does.
  if (role.outage === undefined || lastContact >= role.outage.until) return arriving + grace
  // What has passed of the grace still counts, or all followers of a leader that froze first would campaign at once.
  const passed = role.outage.since - lastContact - arriving - electionTimeoutMin
  return arriving + Math.min(grace, Math.max(0, passed))
}
