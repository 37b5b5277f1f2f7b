import type { Members, NodeId } from 'rxraft'
import { memberAddressesOf } from './addresses.ts'

/** A member of the cluster in the HTTP API. Without addresses if the configuration has none. */
export interface MemberInfo {
  readonly id: NodeId
  /**
   * `witness`: votes and keeps no data. `leaving`: votes only in the old configuration of a change
   * in progress.
   */
  readonly role: 'voter' | 'witness' | 'learner' | 'leaving'
  readonly peer?: string
  readonly http?: string
  /** Servers with a higher priority lead if they can. Missing for 0. */
  readonly priority?: number
}

export function listedMembers(members: Members): MemberInfo[] {
  const { voters, learners, outgoing, priorities = {} } = members
  const ids = [...new Set([...voters, ...learners, ...outgoing])].sort()
  return ids.map((id) => ({
    id,
    role: roleOf(members, id),
    ...(Object.hasOwn(members.addresses, id) && { peer: members.addresses[id]! }),
    ...memberAddressesOf(members, id),
    ...(Object.hasOwn(priorities, id) && { priority: priorities[id]! }),
  }))
}

function roleOf({ voters, learners, witnesses }: Members, id: NodeId): MemberInfo['role'] {
  if (voters.includes(id)) return witnesses.includes(id) ? 'witness' : 'voter'
  return learners.includes(id) ? 'learner' : 'leaving'
}
