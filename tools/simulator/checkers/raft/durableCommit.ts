import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Index, Members, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { Disks } from '../support/disks.ts'
import { termIn, visitLog } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import { isMajority } from '../support/majority.ts'
import { receivedMessages } from '../support/received.ts'
import type { CheckerFactory } from '../observation.ts'

/**
 * A committed entry is on the disks of a majority (§5.3). A leader counts acknowledgements only for entries
 * of its own term (§5.4.2, Figure 8), and none that was sent in an earlier term.
 */
export const durableCommit: CheckerFactory = (violate) => {
  const disks = new Disks()
  const memories = new PerIncarnation<{ commit: Index; members: Members | undefined }>(() => ({
    commit: 0,
    members: undefined,
  }))
  /** The highest acknowledgement that the leader of a term has from each server. */
  const acknowledged = new Map<Term, Map<NodeId, Index>>()
  let known: Index = 0

  const checkAcknowledgements = (id: NodeId, step: Step): void => {
    const { role, term } = step.state
    if (role.type !== 'leader') return
    if (!acknowledged.has(term)) acknowledged.set(term, new Map())
    const matches = acknowledged.get(term)!
    const late: NodeId[] = []
    for (const { from, message } of receivedMessages(step)) {
      if (message.type !== 'appended' || from === id) continue
      if (message.term < term) late.push(from)
      else matches.set(from, Math.max(matches.get(from) ?? 0, message.match))
    }
    for (const { id: peer, match } of role.progress) {
      if (late.includes(peer) && match > (matches.get(peer) ?? 0))
        violate(`${id}, leader of term ${term}, counts an older acknowledgement of ${peer}`)
    }
  }

  const count = (id: NodeId, members: Members, index: Index, term: Term): void => {
    if (isMajority(members, (voter) => disks.hasEntry(voter, index, term))) return
    const voters = new Set([...members.voters, ...members.outgoing])
    const holders = [...voters].filter((voter) => disks.hasEntry(voter, index, term))
    violate(
      `${id} committed ${index}@${term}, which only ` +
        `${holders.length} of ${voters.size} disks have`,
    )
  }

  return {
    name: 'durable commit',
    observe: (seen) => {
      disks.observe(seen)
      if (seen.type !== 'step') return
      const { id, step } = seen
      checkAcknowledgements(id, step)
      const { commitIndex, log, role, term, members } = step.state
      const memory = memories.of(id, seen.life)
      // A leader commits with the old configuration before it writes the next one.
      const counted = memory.members ?? members
      memory.members = members
      if (commitIndex <= memory.commit) return
      memory.commit = commitIndex
      const newest = termIn(log, commitIndex)
      if (role.type === 'leader' && newest !== term) {
        violate(`${id}, leader of term ${term}, committed by counting ${commitIndex}@${newest}`)
      }
      if (commitIndex <= known) return
      visitLog(log, known + 1, commitIndex, (index, of) => count(id, counted, index, of))
      known = commitIndex
    },
  }
}
