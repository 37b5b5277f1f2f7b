import { lastIndexOf, type Batch } from '../../lib/protocol/batch.ts'
import type { Message } from '../../lib/protocol/messages.ts'
import type { Violation } from './explore.ts'
import type { Successor } from './moves.ts'
import { RECENT, type AbstractEvent, type Server } from './server.ts'
import type { InFlightMessage } from './stateCache.ts'

/** Describes the moves to a violation, one a line, and the violation. */
export const schedule = ({ path, findings }: Violation): readonly string[] => [
  ...describePath(path),
  ...findings.map(({ invariant, message }) => `VIOLATED ${invariant}: ${message}`),
]

/**
 * Describes moves, one a line, with the state of the server after each:
 * ```
 * 7. b receives from a: append @1 after 0@0 [1@1] commit 0     b@1 follower [1@1] commit 0, disk @1 []
 * ```
 */
export const describePath = (path: readonly Successor[]): readonly string[] =>
  path.map((successor, i) => {
    const { cluster, move, lost, sent } = successor
    const what = `${String(i + 1).padStart(3)}. ${describeMove(successor)}`
    const server = describeServer(cluster.servers[move.at]!.server)
    const mail = [
      ...sent.map((message) => `→ ${describe(message)}`),
      ...lost.map((message) => `✗ ${describe(message)}`),
    ]
    return [`${what.padEnd(60)} ${server}`, ...mail.map((line) => `       ${line}`)].join('\n')
  })

function describeMove({ move, cluster }: Successor): string {
  const { id } = cluster.servers[move.at]!.server
  if (move.type === 'crash') return `${id} crashes and restarts`
  return move.events
    .map(
      ({ event, again }) =>
        `${id} ${describeEvent(event)}${again === true ? ', and a copy stays in flight' : ''}`,
    )
    .join(', and in the same turn ')
}

function describeEvent(event: AbstractEvent): string {
  switch (event.type) {
    case 'received': {
      const soon = event.at === RECENT ? ', and has heard from its leader recently' : ''
      return `receives from ${event.envelope.from}: ${describeMessage(event.envelope.message)}${soon}`
    }
    case 'saved':
      return 'completes its oldest save'
    case 'electionTimeout':
      return 'has an election timeout'
    case 'heartbeatTimeout':
      return 'has a heartbeat timeout'
    case 'quorumTimeout':
      return 'has a quorum timeout'
    case 'proposed':
      return `receives command ${event.number}`
    case 'read':
      return `receives read ${event.ticket}`
    case 'applied':
      return 'applies all committed entries'
  }
}

const describe = ({ envelope: { from, to, message } }: InFlightMessage): string =>
  `${from} → ${to} ${describeMessage(message)}`

/** Describes a message, such as `requestVote @2, log to 1@1`. `1@1` is the index and term of an entry. */
function describeMessage(message: Message): string {
  switch (message.type) {
    case 'requestVote': {
      const { term, pre, lastIndex, lastTerm } = message
      return `requestVote @${term}${pre ? ' pre-vote' : ''}, log to ${lastIndex}@${lastTerm}`
    }
    case 'vote':
      return `vote @${message.term}${message.pre ? ' pre-vote' : ''} ${message.granted ? 'granted' : 'refused'}`
    case 'append': {
      const { term, prevIndex, prevTerm, batches, commit } = message
      return `append @${term} after ${prevIndex}@${prevTerm} ${entries(batches)} commit ${commit}`
    }
    case 'appended':
      return `appended @${message.term} through ${message.match}`
    case 'rejected':
      return `rejected @${message.term} ${message.prevIndex}, try ${message.hintIndex}@${message.hintTerm}`
    case 'heartbeat':
      return `heartbeat @${message.term} round ${message.round} commit ${message.commit}@${message.commitTerm}`
    case 'heartbeatReply':
      return `heartbeatReply @${message.term} round ${message.round}`
    case 'readIndex':
      return `readIndex @${message.term} read ${message.ticket}`
    case 'readIndexReply':
      return `readIndexReply @${message.term} read ${message.ticket} at ${message.index}`
    case 'forward':
    case 'forwarded':
    case 'declined':
      return `${message.type} @${message.term} batch ${message.sequence}`
    case 'roundTrip':
      return `roundTrip @${message.term} ${message.ms} ms`
    case 'full':
      return `full @${message.term}`
    case 'timeoutNow':
      return `timeoutNow @${message.term}`
    case 'fingerprint':
      return `fingerprint @${message.term} of ${message.index}: ${message.value}`
    case 'install':
      return `install @${message.term} snapshot ${message.index}@${message.indexTerm} from ${message.offset}`
    case 'installed':
      return `installed @${message.term} snapshot ${message.index} through ${message.end}`
  }
}

function describeServer({ id, state, disk, pending }: Server): string {
  const { term, role, log, commitIndex } = state
  const saving = pending.length === 0 ? '' : `, ${pending.length} saving`
  const durable = `disk @${disk.term} ${disk.vote ?? '–'} ${entries(disk.batches)}${saving}`
  return `${id}@${term} ${role.type} ${entries(log.batches.slice(0, log.length))} commit ${commitIndex}, ${durable}`
}

const entries = (batches: readonly Batch[]): string =>
  `[${batches.map((batch) => `${lastIndexOf(batch)}@${batch.term}`).join(' ')}]`
