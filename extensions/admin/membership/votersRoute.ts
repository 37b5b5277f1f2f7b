import { ConfigError } from 'rxraft'
import type { AnyNode } from '../anyNode.ts'
import { currentStatus } from '../currentStatus.ts'
import { parseBody, rejectUnknownFields } from '../http/memberChange.ts'
import { BODY_BYTES } from '../http/memberRoutes.ts'
import { json, refuse, type HttpReply } from '../http/replies.ts'
import type { RequestContext } from '../http/requestContext.ts'
import { routesOf, type Routes } from '../http/routes.ts'
import { listedMembers } from '../memberList.ts'

interface Services {
  readonly node: AnyNode & { readonly resize?: (voters: number) => Promise<void> }
}

export const votersRoute = (services: Services): Routes =>
  routesOf(services, { '/voters': { PUT: resize } })

async function resize({ node }: Services, call: RequestContext): Promise<HttpReply> {
  const body = parseBody(await call.body.read(BODY_BYTES, 'body'))
  rejectUnknownFields(body, ['voters'])
  if (node.resize === undefined)
    throw refuse(409, 'fixed-members', `${node.id} is no replica: add or remove members instead`)
  await node.resize(body['voters'] as number).catch((error: unknown) => {
    throw error instanceof ConfigError ? refuse(400, 'bad-body', error.message) : error
  })
  const { members } = currentStatus(node)
  return json(200, { index: members.index, members: listedMembers(members) })
}
