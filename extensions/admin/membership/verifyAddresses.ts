import type { Members, NodeId, MembershipChange } from 'rxraft'
import type { CredentialSource } from '../access/credentials.ts'
import {
  parseMemberAddresses,
  memberAddressesOf,
  displayMemberAddresses,
  type MemberAddresses,
} from '../addresses.ts'
import { shortIdentity } from './identities.ts'
import { send } from '../httpClient/httpRequest.ts'
import { listedMembers } from '../memberList.ts'
import { refuse } from '../http/replies.ts'
import type { StatusBody } from '../httpClient/clusterStatus.ts'

/** Milliseconds that a server has to respond. */
const TIMEOUT = 2_000

/** The cluster that is about to change. */
interface OwnCluster {
  readonly cluster: string
  readonly identity: string | undefined
}

/**
 * Refuses a change that gives a member an address at which it does not answer. A typing error would
 * cut off a healthy voter. A new server may start later, but no other server may answer at its
 * address.
 */
export async function verifyAddresses(
  { addresses = {} }: MembershipChange,
  members: Members,
  own: OwnCluster,
  credentials?: CredentialSource,
): Promise<void> {
  const known = listedMembers(members).map(({ id }) => id)
  await Promise.all(
    Object.entries(addresses).map(async ([id, address]) => {
      if (members.addresses[id] === address) return
      const memberAddresses = parseMemberAddresses(address)
      const fault = await addressFault(id, memberAddresses, own, known.includes(id), credentials)
      if (fault === undefined) return
      const before = memberAddressesOf(members, id)
      const remains =
        before === undefined ? '' : `, so ${id} stays at ${displayMemberAddresses(before)}`
      const remedy = `Correct the address, or start ${id} there first; '--force' (?force=true) changes it all the same`
      throw refuse(409, 'wrong-place', `${fault}${remains}. ${remedy}`)
    }),
  )
}

/** Says why the address is wrong. `undefined` if it is right. */
async function addressFault(
  id: NodeId,
  { http, peer }: MemberAddresses,
  own: OwnCluster,
  isKnown: boolean,
  credentials: CredentialSource | undefined,
): Promise<string | undefined> {
  const found = await serverAt(http, credentials)
  if (found === undefined) return isKnown ? `no server answers at ${http}` : undefined
  if (found.id !== id) return `${found.id} answers at ${http}, and not ${id}`
  if (found.cluster !== undefined && found.cluster !== own.cluster) {
    return `${id} of cluster "${found.cluster}" answers at ${http}, but this is "${own.cluster}"`
  }
  const isOther = (found.identity ?? own.identity) !== own.identity
  if (own.identity !== undefined && isOther) {
    return `${id} of cluster ${shortIdentity(found.identity ?? undefined)} answers at ${http}, but this is ${shortIdentity(own.identity)}`
  }
  if (found.place !== undefined && found.place.peer !== peer) {
    return `${id} answers at ${http}, but its address for peers is ${found.place.peer}, not ${peer}`
  }
  return undefined
}

type ServerFound = Pick<StatusBody, 'id' | 'cluster' | 'identity' | 'place'>

/** Asks the server at an address who it is. */
async function serverAt(
  http: string,
  credentials: CredentialSource | undefined,
): Promise<ServerFound | undefined> {
  try {
    const { status, body } = await send(
      http,
      { method: 'GET', path: '/status' },
      TIMEOUT,
      credentials,
    )
    const found = JSON.parse(body.toString()) as Partial<ServerFound>
    return status === 200 && typeof found.id === 'string' ? (found as ServerFound) : undefined
  } catch {
    return undefined
  }
}
