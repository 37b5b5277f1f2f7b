import type { Batch } from '../../lib/protocol/batch.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import { write, type Disk, type Server, type TurnResult } from './server.ts'

/** The first five are the properties of Figure 3, and what they depend on. */
export const invariants = [
  'election safety',
  'log matching',
  'leader completeness',
  'state machine safety',
  'durable quorum',
  'vote once',
  'durable before sent',
  'reads',
  'monotonicity',
  'memory',
  'engine',
] as const

export type Invariant = (typeof invariants)[number]

export interface Finding {
  readonly invariant: Invariant
  readonly message: string
}

/** Checks one server on its own. */
export function findInServer({ id, state, disk, pending }: Server): readonly Finding[] {
  const { role, term, vote, log, commitIndex, appliedIndex } = state
  const found: Finding[] = []
  const violate = (invariant: Invariant, message: string) => found.push({ invariant, message })
  const future = pending.reduce(write, disk)
  const cells = log.batches.slice(0, log.length)
  if (future.term !== term || future.vote !== vote || !isSame(future.batches, cells)) {
    violate('memory', `${id} has another state in memory than on disk and in pending saves`)
  }
  if (pending.length !== state.pendingSaves.length)
    violate('memory', `${id} does not know all of its pending saves`)
  if (appliedIndex > commitIndex || commitIndex > log.lastIndex) {
    violate(
      'monotonicity',
      `${id} has applied ${appliedIndex}, committed ${commitIndex} of ${log.lastIndex}`,
    )
  }
  if (role.type === 'candidate' && role.votes.get(id) === true && !hasVoted(disk, term, id)) {
    violate('durable before sent', `${id} counts its own vote of term ${term} before it is on disk`)
  }
  if (role.type === 'leader') {
    const own = role.progress.find((progress) => progress.id === id)?.match ?? 0
    if (!isSame(disk.batches.slice(0, own), cells.slice(0, own)) || disk.batches.length < own) {
      violate(
        'durable before sent',
        `${id} acknowledges its own entries up to ${own}, but its disk lacks some`,
      )
    }
  }
  return found
}

/** Checks one turn of a server. */
export function findInTurn(before: Server, { server, sent }: TurnResult): readonly Finding[] {
  const found: Finding[] = sent.flatMap((envelope) => findEarlyMessage(server, envelope))
  const { id, disk, state } = server
  const violate = (invariant: Invariant, message: string) => found.push({ invariant, message })
  if (disk.term < before.disk.term || state.term < before.state.term) {
    violate('monotonicity', `${id} goes back from term ${before.state.term} to ${state.term}`)
  }
  if (
    state.commitIndex < before.state.commitIndex ||
    state.appliedIndex < before.state.appliedIndex
  ) {
    violate(
      'monotonicity',
      `${id} goes back from commit ${before.state.commitIndex} to ${state.commitIndex}`,
    )
  }
  const old = before.disk
  if (disk.term === old.term && old.vote !== undefined && disk.vote !== old.vote) {
    violate('vote once', `${id} has voted for ${old.vote} and ${disk.vote} in term ${disk.term}`)
  }
  return found
}

/** A message must not leave before the state that it reports is on disk. */
function findEarlyMessage(
  { id, disk, state }: Server,
  { to, message }: Envelope,
): readonly Finding[] {
  const requireDurable = (isDurable: boolean, what: string): readonly Finding[] =>
    isDurable
      ? []
      : [
          {
            invariant: 'durable before sent',
            message: `${id} sends ${to} ${what} before it is on disk`,
          },
        ]
  switch (message.type) {
    case 'requestVote':
      return requireDurable(
        message.pre || hasVoted(disk, message.term, id),
        `its own vote of term ${message.term}`,
      )
    case 'vote': {
      const isDurable = message.pre || !message.granted || hasVoted(disk, message.term, to)
      return requireDurable(isDurable, `its vote of term ${message.term}`)
    }
    case 'appended': {
      const { match, term } = message
      const held = disk.batches.slice(0, match)
      const isDurable =
        disk.term >= term &&
        held.length === match &&
        (state.term !== term || isSame(held, state.log.batches.slice(0, match)))
      return requireDurable(isDurable, `an acknowledgement of entry ${match} in term ${term}`)
    }
    default:
      return []
  }
}

/** In a later term the old vote no longer matters: it was checked when it was written. */
const hasVoted = ({ term, vote }: Disk, asked: number, whom: string): boolean =>
  term > asked || (term === asked && vote === whom)

const isSame = (some: readonly Batch[], others: readonly Batch[]): boolean =>
  some.length === others.length &&
  some.every(({ index, term, kind, bytes }, i) => {
    const other = others[i]!
    const isEqual = index === other.index && term === other.term && kind === other.kind
    return (
      isEqual &&
      bytes.length === other.bytes.length &&
      bytes.every((b, at) => b === other.bytes[at])
    )
  })
