import type { NodeId } from 'rxraft'
import type { AnyNode } from '../anyNode.ts'
import { currentStatus } from '../currentStatus.ts'
import { ClientError, send } from '../httpClient/httpRequest.ts'
import { reach, TUNNEL_URL, type PeerAccess } from '../httpClient/peers.ts'
import { listedMembers } from '../memberList.ts'
import { json, problem, refuse, unavailable, type HttpReply } from './replies.ts'

export interface AskingServices extends PeerAccess {
  readonly node: AnyNode
}

/** Milliseconds that another server has to write or fetch a snapshot. */
const TIMEOUT = 600_000

/** Posts to another member, and resolves with its response. */
export async function askMember(
  services: AskingServices,
  id: NodeId,
  path: string,
  sent: object = {},
): Promise<HttpReply> {
  const member = listedMembers(currentStatus(services.node).members).find((it) => it.id === id)
  const peer = member && reach(member, services)
  if (peer?.http === undefined) throw refuse(404, 'not-found', `${id} is not a member`)
  try {
    const request = { method: 'POST', path, body: Buffer.from(JSON.stringify(sent)) } as const
    const { status, body } = await send(peer.http, request, TIMEOUT, peer.credentials)
    return json(status, JSON.parse(body.toString()))
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    const message = error.message.replace(TUNNEL_URL, () => id)
    return error.code === 'unreachable'
      ? unavailable('unreachable', message)
      : problem(504, 'unanswered', message)
  }
}
