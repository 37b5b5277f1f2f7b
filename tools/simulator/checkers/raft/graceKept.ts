import type { Event } from '../../../../lib/protocol/events.ts'
import { leaderOf, quorumContact, type State } from '../../../../lib/protocol/state.ts'
import type { Millis, NodeId } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory } from '../observation.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'

interface Memory {
  before: State | undefined
  /** When the connection to a peer last opened again; `Infinity` while it is closed. */
  readonly openSince: Map<NodeId, Millis>
}

/** Timers add in another order, and round. */
const ROUNDING_MS = 0.001

/** A server with a grace waits it out: for a leader whose connection stays open, and for a quorum. */
export const graceKept: CheckerFactory = (violate) => {
  const memories = new PerIncarnation<Memory>(() => ({ before: undefined, openSince: new Map() }))
  return {
    name: 'grace kept',
    observe: (seen) => {
      if (seen.type !== 'step' || seen.step.state.config.grace === undefined) return
      const memory = memories.of(seen.id, seen.life)
      for (const event of seen.step.events) {
        noteConnection(memory, event)
        const due = earliest(memory, event)
        if (event.at + ROUNDING_MS < due)
          violate(`the ${event.type} of ${seen.id} comes ${Math.ceil(due - event.at)} ms too early`)
      }
      memory.before = seen.step.state
    },
  }
}

function noteConnection({ openSince }: Memory, event: Event): void {
  if (event.type !== 'notice' || event.peer === undefined) return
  openSince.set(event.peer, event.code === 'peer-connected' ? event.at : Infinity)
}

function earliest({ before, openSince }: Memory, { type }: Event): Millis {
  if (before === undefined) return -Infinity
  const { role, lastContact } = before
  const { grace = 0, electionTimeoutMin, electionTimeoutMax } = before.config
  if (type === 'quorumTimeout' && role.type === 'leader')
    return quorumContact(before, role) + electionTimeoutMax + grace
  const leader = leaderOf(before)
  if (type !== 'electionTimeout' || leader === undefined) return -Infinity
  const isConnected = lastContact >= (openSince.get(leader) ?? -Infinity)
  return isConnected ? lastContact + electionTimeoutMin + grace : -Infinity
}
