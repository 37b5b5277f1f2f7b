import type { Batch } from '../batch.ts'
import { textIn } from './control.ts'
import { scan } from '../log.ts'
import type { State } from '../state.ts'
import { fnv1a } from '../support/fnv1a.ts'
import type { Index } from '../types.ts'

/**
 * A barrier is an empty entry with a ticket, at which every server hashes its state. Earlier versions ignore its payload.
 */

/** The ticket of a barrier that only makes the log longer. */
export const NO_HASH = 0

/** The tickets of `verify` are lower. At these barriers, databases hash beside their commands. */
const FIRST_TICKETS = { copy: 2 ** 49, daily: 2 ** 50 }

export const auditTicket = (kind: keyof typeof FIRST_TICKETS, name: string): number =>
  FIRST_TICKETS[kind] + (fnv1a(name) >>> 0)

export const isAudit = (ticket: number): boolean => ticket >= FIRST_TICKETS.copy
export const isDaily = (ticket: number): boolean => ticket >= FIRST_TICKETS.daily

const PATTERN = /^\{"barrier":([1-9]\d*)\}$/

export const encodeBarrier = (ticket: number): Uint8Array =>
  new TextEncoder().encode(`{"barrier":${ticket}}`)

/** The ticket of a barrier that asks for a hash. `undefined` for all other batches. */
export function ticketIn(batch: Batch): number | undefined {
  if (batch.kind !== 'noop') return undefined
  const [, ticket] = PATTERN.exec(textIn(batch, 'barrier')) ?? []
  return ticket === undefined ? undefined : Number(ticket)
}

/** The committed barriers that directly follow entry `index`. They leave the state as it is. */
export function barriersAfter({ log, commitIndex }: State, index: Index): readonly Batch[] {
  const barriers: Batch[] = []
  for (const batch of index < log.base.index ? [] : scan(log, index + 1, commitIndex)) {
    if (ticketIn(batch) === undefined) break
    barriers.push(batch)
  }
  return barriers
}
