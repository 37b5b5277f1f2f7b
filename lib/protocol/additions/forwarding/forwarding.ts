import type { ProposeEvent } from '../../events.ts'
import type { ForwardRejected, Forward, Forwarded } from '../../messages.ts'
import { leaderOf, NO_FORWARDING, type ForwardedBatch } from '../../state.ts'
import { answer, send, update, type Answer, type Turn } from '../../turn.ts'
import type { NodeId } from '../../types.ts'
import { isStateless } from '../cluster/witnesses.ts'

/**
 * The follower's side of forwarding; the leader's side is `forwarded.ts`. The follower numbers its batches from 0 in each term. If
 * the oldest one has no reply after two heartbeats, it sends all unanswered batches again.
 */

/** More bytes may need longer than a heartbeat, and copies would clog the link. They wait for the longest election timeout. */
const LARGE_BYTES = 16 * 1024

/** A caller proposes commands to a server that does not lead. It forwards them to the leader, if it may. */
export function forwardProposal(turn: Turn, proposal: ProposeEvent): Turn {
  const { config, role } = turn.state
  const { ticket } = proposal
  const leader = leaderOf(turn.state)
  // The message can carry commands and requests, but no upgrade.
  const mayForward = proposal.kind !== 'noop' && (config.forward || proposal.isForwarded === true)
  // A witness would never learn the results, because it applies nothing.
  const canForward = mayForward && role.type === 'follower' && !isStateless(turn.state)
  if (!canForward || leader === undefined) {
    return answer(turn, { type: 'notLeader', ticket, leader })
  }
  const begun = startTerm(turn, ticket)
  const { forwarding } = begun.state
  if (isFull(begun)) return answer(begun, { type: 'overloaded', ticket })
  const { kind, count, bytes } = proposal
  const sequence = forwarding.next
  const batch = { ticket, sequence, isRequest: kind === 'request', count, bytes }
  const waiting = [...forwarding.waiting, batch]
  return sendTo(setWaiting(begun, waiting, sequence + 1), leader, batch)
}

/** The leader replies to the oldest unanswered batch. A reply to any other one is old, and ignored. */
export function handleForwardReply(turn: Turn, reply: Forwarded | ForwardRejected): Turn {
  const { forwarding, term } = turn.state
  const oldest = forwarding.waiting[0]
  const isOurs = forwarding.term === term && reply.channel === forwarding.channel
  if (!isOurs || oldest?.sequence !== reply.sequence) return turn
  const answered = setWaiting(turn, forwarding.waiting.slice(1), forwarding.next)
  return answer(answered, answerOf(reply, oldest.ticket))
}

/** Copies field by field, because this runs twice for each batch. */
function setWaiting(turn: Turn, waiting: readonly ForwardedBatch[], next: number): Turn {
  const { term, channel, oldestAtHeartbeat, quietSince } = turn.state.forwarding
  const forwarding = { term, channel, next, waiting, oldestAtHeartbeat, quietSince }
  return update(turn, { forwarding })
}

/** The leader sent a heartbeat. A batch that was unanswered at the last heartbeat, too, may be lost. */
export function resendForwarded(turn: Turn, leader: NodeId): Turn {
  const { forwarding, term, config } = turn.state
  const oldest = forwarding.waiting[0]
  if (oldest === undefined || forwarding.term !== term) return turn
  if (oldest.sequence !== forwarding.oldestAtHeartbeat) {
    const noted = { ...forwarding, oldestAtHeartbeat: oldest.sequence, quietSince: turn.at }
    return update(turn, { forwarding: noted })
  }
  const isLarge = bytesOf(forwarding.waiting) > LARGE_BYTES
  if (isLarge && turn.at < forwarding.quietSince + config.electionTimeoutMax) return turn
  let sent = update(turn, { forwarding: { ...forwarding, quietSince: turn.at } })
  let bytes = 0
  for (const batch of forwarding.waiting) {
    sent = sendTo(sent, leader, batch)
    bytes += batch.bytes.length
    if (bytes > config.maxAppendBytes) break
  }
  return sent
}

/** Runs at the end of every turn. Batches that a leader of an earlier term has not answered may be in the log, or not. */
export function abandonForwarded(turn: Turn): Turn {
  const { forwarding, term } = turn.state
  if (forwarding.waiting.length === 0 || forwarding.term === term) return turn
  const unanswered = forwarding.waiting.map(({ ticket }): Answer => ({
    type: 'unanswered',
    ticket,
  }))
  return answer(update(turn, { forwarding: { ...forwarding, waiting: [] } }), ...unanswered)
}

/** Starts to number again in a new term. The ticket tells this incarnation of the server from earlier ones. */
function startTerm(turn: Turn, ticket: number): Turn {
  const { forwarding, term } = turn.state
  if (forwarding.term === term) return turn
  return update(abandonForwarded(turn), {
    forwarding: { ...NO_FORWARDING, term, channel: ticket },
  })
}

function isFull({ state: { forwarding, config } }: Turn): boolean {
  const { waiting } = forwarding
  if (waiting.length === 0) return false
  const bytes = bytesOf(waiting)
  return waiting.length >= config.maxInflightMessages || bytes >= config.maxInflightBytes
}

const bytesOf = (batches: readonly ForwardedBatch[]): number =>
  batches.reduce((sum, batch) => sum + batch.bytes.length, 0)

function sendTo(turn: Turn, leader: NodeId, batch: ForwardedBatch): Turn {
  const { term, forwarding } = turn.state
  const { sequence, isRequest, count, bytes } = batch
  const lowest = forwarding.waiting[0]?.sequence ?? sequence
  const { channel } = forwarding
  const message: Forward = {
    type: 'forward',
    term,
    channel,
    sequence,
    lowest,
    isRequest,
    count,
    bytes,
  }
  return send(turn, leader, message)
}

function answerOf(reply: Forwarded | ForwardRejected, ticket: number): Answer {
  if (reply.type === 'forwarded') {
    return { type: 'accepted', ticket, index: reply.index, term: reply.term }
  }
  if (reply.isShortOfSpace) return { type: 'noSpace', ticket }
  if (reply.isLeaving) return { type: 'notLeader', ticket, leader: undefined }
  return { type: 'overloaded', ticket }
}
