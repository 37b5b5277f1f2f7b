import type { NodeId } from '../../../lib/protocol/types.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Fault } from './faults.ts'

/** The server that a fault mainly hits; `undefined` if it hits all of them equally. */
export function faultTarget(chance: Prng, fault: Fault): NodeId | undefined {
  switch (fault.type) {
    case 'heal':
    case 'lose':
    case 'duplicate':
    case 'reorder':
    case 'delay':
    case 'echo':
    case 'ring':
      return undefined
    case 'cut':
    case 'hold':
    case 'release':
      return chance.is(0.5) ? fault.from : fault.to
    case 'bridge':
      return fault.over
    case 'partition': {
      const [smallest] = [...fault.groups].sort((one, other) => one.length - other.length)
      return smallest?.[0]
    }
    default:
      return fault.id
  }
}
