import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Members, Millis, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import { isMajority, reachedByMost } from '../support/majority.ts'
import type { CheckerFactory } from '../observation.ts'
import { receivedMessages } from '../support/received.ts'

interface Leadership {
  readonly term: Term
  /** Number of the last heartbeat round. */
  round: number
  /** When each round was sent that may extend the lease. */
  readonly sentAt: Map<number, Millis>
  /** The last round that each follower replied to. */
  readonly repliedRounds: Map<NodeId, number>
  /** For each read, by server and ticket, the last round before it arrived. */
  readonly readRounds: Map<string, number>
  /** Reads that arrived during a lease. */
  readonly leasedReads: Set<string>
  leaseEnd: Millis
  /** The members after the last turn. */
  members?: Members
  /** Whether a server was told to campaign. It may do so at any time in this term. */
  isTransferring: boolean
}

/**
 * A leader answers a read only after a majority replied to a heartbeat that was sent after the read arrived
 * (thesis §6.4). That holds for its own reads and for those of followers. With shortcuts, a follower's request
 * counts as its reply.
 *
 * With a lease it may answer its own reads at once (§6.4.1). The lease begins when a round is sent that a
 * majority replies to. It ends early if the leadership is transferred. No other leader may be elected
 * meanwhile.
 */
export const readIndexSafety: CheckerFactory = (violate) => {
  const memories = new PerIncarnation<{ leadership: Leadership | undefined }>(() => ({
    leadership: undefined,
  }))
  let newest: Term = 0
  return {
    name: 'read index safety',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { id, step } = seen
      const { role, term, members } = step.state
      const memory = memories.of(id, seen.life)
      if (role.type !== 'leader') {
        memory.leadership = undefined
        return
      }
      newest = Math.max(newest, term)
      if (memory.leadership?.term !== term) memory.leadership = newLeadership(term)
      const { leadership } = memory
      processStep(leadership, id, step)
      const { repliedRounds, readRounds, leasedReads } = leadership
      const confirmed = reachedByMost(members, (voter) =>
        voter === id ? Infinity : (repliedRounds.get(voter) ?? 0),
      )
      for (const read of answeredReads(step, id)) {
        const before = readRounds.get(read)
        const isLeased = leasedReads.delete(read)
        readRounds.delete(read)
        if (before === undefined || confirmed > before) continue
        if (!isLeased) {
          violate(
            `${id} answered a read when round ${confirmed} was confirmed, but it came after round ${before}`,
          )
        } else if (newest > term) {
          violate(
            `${id} answered a read with its lease of term ${term}, but term ${newest} had a leader`,
          )
        }
      }
      // A confirmed read may wait for a slow machine while the members change. It stays confirmed.
      for (const [read, before] of readRounds)
        if (confirmed > before) readRounds.set(read, -Infinity)
      extendLease(leadership, confirmed, step)
      leadership.members = members
    },
  }
}

const newLeadership = (term: Term): Leadership => ({
  term,
  round: 0,
  sentAt: new Map(),
  repliedRounds: new Map(),
  readRounds: new Map(),
  leasedReads: new Set(),
  leaseEnd: -Infinity,
  isTransferring: false,
})

/** Process the reads first: the heartbeats of a turn are sent at its end. */
function processStep(leadership: Leadership, id: NodeId, step: Step): void {
  const { readRounds, repliedRounds, leasedReads, sentAt, term } = leadership
  const isLeased = step.at < leadership.leaseEnd && !leadership.isTransferring
  const addRead = (from: NodeId, ticket: number): void => {
    const read = `${from} ${ticket}`
    if (!readRounds.has(read)) readRounds.set(read, leadership.round)
  }
  for (const event of step.events) {
    if (event.type !== 'read') continue
    addRead(id, event.ticket)
    if (isLeased) leasedReads.add(`${id} ${event.ticket}`)
  }
  for (const { from, message } of receivedMessages(step)) {
    if (message.term !== term) continue
    if (message.type === 'readIndex') addRead(from, message.ticket)
    if (message.type === 'readIndex' && isQuorumOfTwo(leadership, step, from))
      readRounds.set(`${from} ${message.ticket}`, -Infinity)
    if (message.type === 'heartbeatReply') {
      repliedRounds.set(from, Math.max(message.round, repliedRounds.get(from) ?? 0))
    }
  }
  for (const { message } of step.send) {
    if (message.type === 'timeoutNow') leadership.isTransferring = true
    if (message.type !== 'heartbeat' || message.round <= leadership.round) continue
    leadership.round = message.round
    if (step.state.config.lease > 0) sentAt.set(message.round, step.at)
  }
}

/** The members may have changed within the turn. */
const isQuorumOfTwo = ({ members }: Leadership, { state }: Step, follower: NodeId): boolean =>
  state.config.shortcuts &&
  [members ?? state.members, state.members].some((those) =>
    isMajority(those, (voter) => voter === follower || voter === state.config.id),
  )

/** Replies that arrive in a turn extend the lease from the next turn on. */
function extendLease(leadership: Leadership, confirmed: number, { state, at }: Step): void {
  const { sentAt } = leadership
  const { lease, id } = state.config
  if (lease === 0) return
  // A server that is a majority alone needs no replies.
  if (isMajority(state.members, (voter) => voter === id)) leadership.leaseEnd = at + lease
  for (const [round, start] of sentAt) {
    if (round > confirmed) break
    leadership.leaseEnd = Math.max(leadership.leaseEnd, start + lease)
    sentAt.delete(round)
  }
}

/** Reads that were answered in this turn, as keys of {@link Leadership.readRounds}. */
const answeredReads = ({ answers, send }: Step, id: NodeId): string[] => [
  ...answers.flatMap(({ type, ticket }) => (type === 'readable' ? [`${id} ${ticket}`] : [])),
  ...send.flatMap(({ to, message }) =>
    message.type === 'readIndexReply' ? [`${to} ${message.ticket}`] : [],
  ),
]
