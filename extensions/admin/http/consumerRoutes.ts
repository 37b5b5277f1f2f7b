import { firstValueFrom } from 'rxjs'
import { ConfigError, NotLeader, type ConsumerStatus } from 'rxraft'
import type { AnyNode } from '../anyNode.ts'
import { currentStatus } from '../currentStatus.ts'
import { parseBody, rejectUnknownFields } from './memberChange.ts'
import { BODY_BYTES } from './memberRoutes.ts'
import { json, refuse, replyToWrite, type HttpReply } from './replies.ts'
import type { RequestContext } from './requestContext.ts'
import { routesOf, type Routes } from './routes.ts'

interface ConsumerServices {
  readonly node: AnyNode
}

export const consumerRoutes = (services: ConsumerServices): Routes =>
  routesOf(services, {
    '/consumers': { GET: atLeader(list) },
    '/consumers/retry': { POST: atLeader(retry) },
    '/consumers/skip': { POST: atLeader(skip) },
  })

/** Consumers run at the leader, so only the commits that it has decide whether one is behind. */
function atLeader(handle: (node: AnyNode, call: RequestContext) => object | Promise<object>) {
  return async ({ node }: ConsumerServices, call: RequestContext): Promise<HttpReply> => {
    try {
      if (call.request.method === 'POST') await call.body.read(BODY_BYTES, 'body')
      const { leader } = currentStatus(node)
      if (leader !== node.id) throw new NotLeader(leader)
      await firstValueFrom(node.readIndex())
      return json(200, await handle(node, call))
    } catch (error) {
      if (error instanceof ConfigError) throw refuse(400, 'bad-body', error.message)
      return replyToWrite(error, call.url, currentStatus(node))
    }
  }
}

const list = (node: AnyNode) => ({ consumers: node.consumerStatus() })

/** Lets the paused consumer `{ name }` handle its commit again. */
async function retry(node: AnyNode, call: RequestContext): Promise<ConsumerStatus> {
  const { name } = await fieldsOf(call, ['name'])
  const consumer = consumerNamed(node, name)
  if (consumer.state === 'behind') {
    const lack = `the leader lacks the commits of ${consumer.name} up to entry ${consumer.blockedAt}`
    const remedy = 'transfer the leadership to a server that has them, or skip them'
    throw refuse(409, 'consumer-behind', `${lack}, so a retry changes nothing: ${remedy}`)
  }
  await firstValueFrom(node.resumeConsumer(consumer.name))
  return consumerNamed(node, name)
}

/** Gives up the commits of the consumer `{ name }` up to `{ index }`. */
async function skip(node: AnyNode, call: RequestContext): Promise<ConsumerStatus> {
  const { name, index, force } = await fieldsOf(call, ['name', 'index', 'force'])
  const consumer = consumerNamed(node, name)
  if (typeof index !== 'number' || !Number.isSafeInteger(index) || index < 1)
    throw refuse(400, 'bad-body', 'expected "index": the last entry to give up, at least 1')
  // Nothing brings skipped commits back, so a mistyped index must not take good ones along.
  if (consumer.state !== 'running' && index > consumer.blockedAt && force !== true) {
    const problem = `${consumer.name} is blocked at entry ${consumer.blockedAt}, not ${index}`
    const remedy = `'--force' ("force": true) gives up the commits between them too`
    throw refuse(409, 'skip-too-far', `${problem}, so nothing was skipped: ${remedy}`)
  }
  await firstValueFrom(node.resumeConsumer(consumer.name, { skip: index }))
  return consumerNamed(node, name)
}

async function fieldsOf({ body }: RequestContext, known: readonly string[]) {
  const fields = parseBody(await body.read(BODY_BYTES, 'body'))
  rejectUnknownFields(fields, known)
  return fields
}

function consumerNamed(node: AnyNode, name: unknown): ConsumerStatus {
  if (typeof name !== 'string') throw refuse(400, 'bad-body', 'expected "name": that of a consumer')
  const all = node.consumerStatus()
  const found = all.find((consumer) => consumer.name === name)
  if (found !== undefined) return found
  const names = all.map((consumer) => consumer.name).join(', ')
  const expected = names === '' ? 'none has run in this cluster' : `expected one of ${names}`
  throw refuse(404, 'not-found', `there is no consumer ${JSON.stringify(name)}: ${expected}`)
}
