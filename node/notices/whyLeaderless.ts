import type { Members, NodeId } from '../../lib/protocol/types.ts'
import { printable } from '../../lib/support/printable.ts'
import type { Status } from '../../lib/types/node.ts'

/**
 * Explains why a server knows no leader, such as `no leader: reaches 1 of 3 voters, missing n2, n3`. `undefined` if it
 * knows one. `node.tools.peer` helps to say who is reachable.
 */
export const whyLeaderless = (
  { id, leader, members }: Pick<Status, 'id' | 'leader' | 'members'>,
  isReachable: (id: NodeId) => boolean,
): string | undefined =>
  leader === undefined
    ? printable(`no leader: ${leaderless(id, members, isReachable).reason}`)
    : undefined

export function leaderless(
  id: NodeId,
  { voters, outgoing, witnesses }: Members,
  isReachable: (id: NodeId) => boolean,
): { readonly reason: string; readonly remedy: string } {
  const all = [...new Set([...voters, ...outgoing])].sort()
  if (all.length === 0) {
    return {
      reason: 'this server is in no cluster yet',
      remedy: `Add it at the leader, with node.promises.change({ voters: ['${id}'], addresses: { '${id}': 'HOST:PORT' } })`,
    }
  }
  const missing = all.filter((voter) => voter !== id && !isReachable(voter))
  const reaches = `reaches ${countReachable(all, missing)}`
  if (missing.length === 0) {
    return {
      reason: `${reaches}, and none is elected yet`,
      remedy: 'Do all of them have the same option `members`?',
    }
  }
  const isEnoughWithout = (absent: readonly NodeId[]): boolean =>
    [voters, outgoing].every((some) => hasQuorum(some, absent))
  const doubt = isEnoughWithout([...missing, ...witnesses])
    ? 'enough to elect one, but none is elected yet'
    : 'a witness elects no server that lacks its entries'
  const rest = isEnoughWithout(missing) ? `: ${doubt}` : ''
  return {
    reason: `${reaches}, missing ${missing.join(', ')}${rest}`,
    remedy: 'Start them, or check the network between them',
  }
}

const countReachable = (all: readonly NodeId[], missing: readonly NodeId[]): string =>
  `${all.length - missing.length} of ${all.length} ${all.length === 1 ? 'voter' : 'voters'}`

/** An empty list of voters is no configuration, and needs no quorum. */
const hasQuorum = (voters: readonly NodeId[], missing: readonly NodeId[]): boolean =>
  voters.length === 0 ||
  2 * voters.filter((voter) => !missing.includes(voter)).length > voters.length
