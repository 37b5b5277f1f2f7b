import { pack, unpack, type Batch } from '../batch.ts'
import { isBootstrapping } from '../identity/identity.ts'
import { appendProposal } from '../leader.ts'
import { isStamp } from '../clock/stamps.ts'
import { read } from '../log.ts'
import { leaderOf, type State } from '../state.ts'
import type { Turn } from '../turn.ts'
import type { Index } from '../types.ts'
import { sendNote } from '../notes.ts'

/**
 * A barrier is an empty entry with a ticket, at which every server hashes its state. Earlier versions ignore its payload.
 */

/** The ticket of a barrier that only makes the log longer. */
export const NO_HASH = 0

const PATTERN = /^\{"barrier":([1-9]\d*)\}$/

/** Has the leader append a barrier. The request may get lost. */
export function requestBarrier(turn: Turn, ticket: number): Turn {
  const leader = leaderOf(turn.state)
  return leader === undefined || leader === turn.state.config.id
    ? appendBarrier(turn, ticket)
    : sendNote(turn, leader, { type: 'barrier', ticket })
}

export function appendBarrier(turn: Turn, ticket: number): Turn {
  const { role } = turn.state
  if (role.type !== 'leader' || isBootstrapping(turn.state)) return turn
  const bytes = pack([new TextEncoder().encode(`{"barrier":${ticket}}`)])
  return appendProposal(turn, role, { kind: 'noop', count: 1, bytes })[0]
}

/** The ticket of a barrier that asks for a hash. `undefined` for all other batches. */
export function ticketIn(batch: Batch): number | undefined {
  if (batch.kind !== 'noop' || isStamp(batch)) return undefined
  const [, ticket] = PATTERN.exec(new TextDecoder().decode(unpack(batch)[0])) ?? []
  return ticket === undefined ? undefined : Number(ticket)
}

/** The committed barriers that directly follow entry `index`. They leave the state as it is. */
export function barriersAfter({ log, commitIndex }: State, index: Index): readonly Batch[] {
  const batches = index < log.base.index ? [] : read(log, index + 1, commitIndex)
  const end = batches.findIndex((batch) => ticketIn(batch) === undefined)
  return end < 0 ? batches : batches.slice(0, end)
}
