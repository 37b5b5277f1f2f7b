import type { NodeId } from '../../../lib/protocol/types.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import type { FaultEvent } from '../faults/faults.ts'

/** Probability that a run edits the option `members`, and that a restart in such a run does. */
const [RUNS, RESTARTS] = [0.25, 0.4]

/** Changes the option `members` at some restarts. It has no effect once a server has a log. */
export function withEditedMembers(
  seed: number,
  ids: readonly NodeId[],
  schedule: readonly FaultEvent[],
): readonly FaultEvent[] {
  const chance = new Prng(seed, 'lists')
  if (!chance.is(RUNS)) return schedule
  return schedule.map((event) => {
    if (event.type !== 'restart' || !chance.is(RESTARTS)) return event
    const others = chance.shuffle(ids.filter((id) => id !== event.id))
    const count = chance.is(0.5) ? others.length - 1 : chance.whole(0, others.length)
    return { ...event, members: [event.id, ...others.slice(0, count)].sort() }
  })
}

/**
 * Whether an initial member can start with this list. Before a server belongs to a cluster its list counts,
 * so the majorities of two lists have to overlap.
 */
export function isSafeMemberList(
  list: readonly NodeId[],
  initialMembers: readonly NodeId[],
  belongs: boolean,
): boolean {
  if (list.length === 0 || !list.every((id) => initialMembers.includes(id))) return false
  return (
    belongs ||
    (initialMembers.length % 2 === 1 && list.length >= Math.max(2, initialMembers.length - 1))
  )
}
