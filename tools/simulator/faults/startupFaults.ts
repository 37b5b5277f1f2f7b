import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Fault, FaultEvent } from './faults.ts'
import type { FaultType } from './randomFault.ts'

/** Faults that can interrupt a server at any time. */
const INTERRUPTIONS = ['crash', 'tearWrite', 'loseWrites'] as const

/** Range for the length of the startup phase, in which disks are slow. */
const [SHORTEST, LONGEST]: readonly [Millis, Millis] = [400, 1_500]

/**
 * Faults while the cluster starts. Slow disks leave time between its steps: the first vote, the entry that
 * names the cluster, and its identity on each disk. Servers crash in between, most often the leader.
 */
export function startupFaults(
  chance: Prng,
  ids: readonly NodeId[],
  kinds: readonly FaultType[],
  times: number,
): readonly FaultEvent[] {
  const interruptions = INTERRUPTIONS.filter((kind) => kinds.includes(kind))
  if (interruptions.length === 0) return []
  const end = chance.between(SHORTEST, LONGEST)
  const slow = (ms: Millis, at: Millis): FaultEvent[] =>
    kinds.includes('slowDisk') ? ids.map((id) => ({ type: 'slowDisk', id, ms, at })) : []
  const interrupt = (number: number): FaultEvent[] => {
    const id = chance.pick(ids)
    const at = chance.between(50, end)
    const type = chance.pick(interruptions)
    const fault: Fault = type === 'tearWrite' ? { type, id, keep: chance.next() } : { type, id }
    const aimed = chance.is(0.6) ? { aim: { as: id, number: -1 - number } } : {}
    const restart = { type: 'restart', id, at: at + chance.between(5, 300) } as const
    return [
      { ...fault, ...aimed, at },
      { ...restart, ...aimed },
    ]
  }
  const interrupted = Array.from({ length: times }, (_, i) => interrupt(i)).flat()
  return [...slow(chance.between(5, 60), 0), ...interrupted, ...slow(0, end)]
}
