import type { NodeId } from '../../../lib/protocol/types.ts'
import type { Fault } from './faults.ts'

/** Returns the fault with two servers exchanged. */
export function swapServers(fault: Fault, one: NodeId, other: NodeId): Fault {
  const of = (id: NodeId): NodeId => (id === one ? other : id === other ? one : id)
  switch (fault.type) {
    case 'heal':
    case 'lose':
    case 'duplicate':
    case 'reorder':
    case 'delay':
    case 'echo':
      return fault
    case 'cut':
    case 'hold':
    case 'release':
      return { ...fault, from: of(fault.from), to: of(fault.to) }
    case 'ring':
      return { ...fault, order: fault.order.map(of) }
    case 'partition':
      return { ...fault, groups: fault.groups.map((group) => group.map(of)) }
    case 'bridge':
      return { ...fault, over: of(fault.over), groups: fault.groups.map((group) => group.map(of)) }
    case 'restart': {
      const members = fault.members?.map(of)
      return { ...fault, id: of(fault.id), ...(members !== undefined && { members }) }
    }
    default:
      return { ...fault, id: of(fault.id) }
  }
}
