import type { Millis, NodeId } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory, Observation } from '../observation.ts'

/** Fewer timeouts than this are too few to judge. */
const MIN_TIMEOUTS = 16
/** Timeouts that differ by less than this share of the range count as equal. */
const EQUAL_SHARE = 0.05
/** Share of equal timeouts that chance exceeds less than once in many million runs. */
const MAX_EQUAL_SHARE = 0.75

/**
 * Servers choose their election timeouts at random (§5.2). If most timeouts of a run were equal, servers
 * would keep campaigning at the same time.
 */
export const randomizedTimeouts: CheckerFactory = (violate) => {
  const timeouts: Millis[] = []
  let range: Millis = 0
  const contacts = new PerIncarnation<{ contact: Millis | undefined }>(() => ({
    contact: undefined,
  }))

  const measure = (id: NodeId, seen: Extract<Observation, { type: 'step' }>): void => {
    const { state, events } = seen.step
    const { electionTimeoutMin: min, electionTimeoutMax: max } = state.config
    const memory = contacts.of(id, seen.life)
    range = max - min
    for (const event of events) {
      if (event.type !== 'electionTimeout' || memory.contact === undefined) continue
      const timeout = event.at - memory.contact
      // A paused server waits longer than its timeout.
      if (timeout <= max + 1) timeouts.push(timeout)
    }
    memory.contact = state.disk.isLoaded ? state.lastContact : undefined
  }

  return {
    name: 'randomized timeouts',
    observe: (seen) => {
      if (seen.type === 'step') measure(seen.id, seen)
      if (seen.type !== 'ended' || range === 0 || timeouts.length < MIN_TIMEOUTS) return
      const most = largestCluster(timeouts, range * EQUAL_SHARE)
      if (most <= timeouts.length * MAX_EQUAL_SHARE) return
      violate(`${most} of ${timeouts.length} election timeouts were almost equal`)
    },
  }
}

/** The largest number of values that differ by `width` or less. */
function largestCluster(values: readonly number[], width: number): number {
  const sorted = [...values].sort((one, other) => one - other)
  let first = 0
  return sorted.reduce((most, value, i) => {
    while (value - sorted[first]! > width) first++
    return Math.max(most, i - first + 1)
  }, 0)
}
