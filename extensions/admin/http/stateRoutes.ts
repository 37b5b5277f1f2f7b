import { firstValueFrom } from 'rxjs'
import { ConfigError, NotLeader, UpgradeBlocked, UpgradeRefused } from 'rxraft'
import { isWitness } from '../currentStatus.ts'
import { askMember, type AskingServices } from './askMember.ts'
import { parseBody, rejectUnknownFields, serverIn } from './memberChange.ts'
import { BODY_BYTES } from './memberRoutes.ts'
import { json, refuse, type HttpReply } from './replies.ts'
import type { RequestContext } from './requestContext.ts'
import { routesOf, type Routes } from './routes.ts'
import { integerParam } from './parameters.ts'

/** Milliseconds in which a running member answers. */
const ANSWER_TIMEOUT = 1_000

export const stateRoutes = (services: AskingServices): Routes =>
  routesOf(services, {
    '/snapshot': { POST: takeSnapshot },
    '/compare': { POST: compare },
    '/repair': { POST: repair },
    '/upgrade': { POST: upgrade },
  })

/** Takes a snapshot of this server, or has the server take one that `{ server }` names. */
async function takeSnapshot(
  services: AskingServices,
  { body }: RequestContext,
): Promise<HttpReply> {
  const { node } = services
  const server = serverIn(parseBody(await body.read(BODY_BYTES, 'body')), 'server') ?? node.id
  if (server !== node.id) return askMember(services, server, '/snapshot')
  return json(200, { index: await firstValueFrom(node.snapshot()) })
}

/** Compares the whole states of all servers, for `{ seconds }` at most. */
async function compare({ node }: AskingServices, { body }: RequestContext): Promise<HttpReply> {
  const fields = parseBody(await body.read(BODY_BYTES, 'body'))
  rejectUnknownFields(fields, ['seconds'])
  const seconds = integerParam(JSON.stringify(fields['seconds']), 'seconds', 1, 3_600) ?? 30
  return json(200, await firstValueFrom(node.verify({ timeout: 1_000 * seconds })))
}

/** Gives `server` the state of `from`. There is no default: behind a load balancer, it would be any server. */
async function repair(services: AskingServices, { body }: RequestContext): Promise<HttpReply> {
  const { node } = services
  const fields = parseBody(await body.read(BODY_BYTES, 'body'))
  rejectUnknownFields(fields, ['server', 'from'])
  const { server, from } = fields
  if (typeof server !== 'string' || typeof from !== 'string') {
    throw refuse(
      400,
      'bad-body',
      'expected two ids: "server" discards its state, and takes that of "from"',
    )
  }
  if (server !== node.id) return askMember(services, server, '/repair', fields)
  try {
    return json(200, { index: await firstValueFrom(node.repair({ from })) })
  } catch (error) {
    throw error instanceof ConfigError ? refuse(400, 'bad-body', error.message) : error
  }
}

/** Switches all servers to `{ version }`, by default the highest that this server's code has. */
async function upgrade(services: AskingServices, { body }: RequestContext): Promise<HttpReply> {
  const { node } = services
  const fields = parseBody(await body.read(BODY_BYTES, 'body'))
  rejectUnknownFields(fields, ['version'])
  const version = integerParam(
    JSON.stringify(fields['version']),
    'version',
    0,
    Number.MAX_SAFE_INTEGER,
  )
  try {
    // A server with new code names its version by itself only once it has replayed its log.
    if (version === undefined && !isWitness(node))
      await firstValueFrom(node.tools.askMembers(ANSWER_TIMEOUT))
    return json(200, { version: await firstValueFrom(node.upgrade(version)) })
  } catch (error) {
    // Clients would repeat a 503, and these need an operator.
    if (error instanceof UpgradeRefused || error instanceof UpgradeBlocked)
      throw refuse(409, error.code, error.message)
    if (error instanceof NotLeader && error.leader !== undefined && isWitness(node))
      return askMember(services, error.leader, '/upgrade', fields)
    throw error instanceof ConfigError ? refuse(400, 'bad-body', error.message) : error
  }
}
