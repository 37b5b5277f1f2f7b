import { defer, type Observable } from 'rxjs'
import { NotLeader, type NodeId, type Status } from 'rxraft'
import type { CredentialSource } from '../../extensions/admin/access/credentials.ts'
import { memberAddressesOf } from '../../extensions/admin/addresses.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import { HttpError, jsonIn, send } from '../../extensions/admin/httpClient/httpRequest.ts'
import type { CoordinationGate } from '../coordination/gate.ts'
import type { Limits } from '../limits/limits.ts'
import type { StoreNode } from '../store/types.ts'
import type { Restrictions } from './restrictions.ts'

/** Milliseconds for the status of a member. */
const TIMEOUT = 2000

export interface CheckParts {
  readonly node: StoreNode
  readonly gate: CoordinationGate
  readonly limits: Pick<Limits, 'refusal'> | undefined
  readonly credentials: CredentialSource
}

/** A leader up to 0.6 names the full servers only in its `/status`, and keeps the versions of its peers to itself. */
export const askOldLeader = (parts: CheckParts, leader: NodeId): Observable<Restrictions> =>
  defer(async () => {
    const { node, gate, limits } = parts
    const { role, full = [] } = await statusOf(parts, leader)
    if (role !== 'leader') throw new NotLeader(undefined)
    return { space: limits?.refusal(full)?.message, coordination: gate.obstacle(node) }
  })

/** Asks the peers for their versions, as a follower hears only its leader. Never rejects. */
export const askForVersions = (parts: CheckParts): Promise<unknown> =>
  Promise.allSettled(
    parts.gate.doubtfulPeers(parts.node).map(async (peer) => {
      const { identity } = await statusOf(parts, peer)
      parts.gate.notePeer(peer, identity)
    }),
  )

async function statusOf({ node, credentials }: CheckParts, id: NodeId): Promise<Partial<Status>> {
  const http = memberAddressesOf(currentStatus(node).members, id)?.http
  if (http === undefined) throw new Error(`${id} has no HTTP address`)
  const response = await send(http, { method: 'GET', path: '/status' }, TIMEOUT, credentials)
  if (response.status !== 200) throw new HttpError(response)
  const status = jsonIn<Partial<Status>>(response)
  if (status.id !== id) throw new Error(`${http} is not the address of ${id}`)
  return status
}
