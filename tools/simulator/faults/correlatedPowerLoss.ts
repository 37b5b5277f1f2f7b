import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Fault, FaultEvent } from './faults.ts'

/** Types of faults that a power loss consists of. */
export const POWER_LOSS_FAULTS = ['echo', 'stallDisk', 'loseWrites', 'crash'] as const

/**
 * A power loss of the whole cluster, when only the disks of a minority are up to date.
 *
 * The leader of that moment and the majority restart without their last entries, and write others in their
 * place. The minority restarts last, while its old acknowledgements arrive again.
 */
export function correlatedPowerLoss(
  chance: Prng,
  ids: readonly NodeId[],
  start: Millis,
  longest: Millis,
  number: number,
): readonly FaultEvent[] {
  const order = chance.shuffle(ids)
  const ahead = order.slice(0, (ids.length - 1) >> 1)
  const behind = order.slice(ahead.length)
  const failure = start + chance.between(0.02, 0.4) * longest
  const dawn = failure + chance.between(0, 0.05) * longest
  const end = dawn + chance.between(0.1, 0.7) * longest
  const all = (at: Millis, among: readonly NodeId[], fault: (id: NodeId) => Fault): FaultEvent[] =>
    among.map((id) => ({ ...fault(id), at, aim: { as: behind[0]!, number } }))
  return [
    { type: 'echo', rate: 1, ms: end - failure, at: start },
    ...all(start, behind, (id) => ({ type: 'stallDisk', id })),
    ...all(failure, behind, (id) => ({ type: 'loseWrites', id })),
    ...all(failure, ahead, (id) => ({ type: 'crash', id })),
    { type: 'echo', rate: 0, ms: 0, at: failure },
    ...all(dawn, behind, (id) => ({ type: 'unstallDisk', id })),
    ...all(dawn, behind, (id) => ({ type: 'restart', id })),
    ...all(end, ahead, (id) => ({ type: 'restart', id })),
  ]
}
