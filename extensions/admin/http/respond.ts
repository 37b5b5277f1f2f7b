import type { IncomingMessage, ServerResponse } from 'node:http'
import { NoState, type NodeId } from 'rxraft'
import { createGuard, type AccessGuard } from '../access/guard.ts'
import { Body } from './body.ts'
import { isRead, mayForward, type Forwarder } from './forwarding.ts'
import { checkWriteParameters } from './parameters.ts'
import { replyTo, replyToWrite, type HttpReply } from './replies.ts'
import { targetOf } from './requests.ts'
import { findRoute, type Handler, type Routes } from './routes.ts'
import type { AnyNode } from '../anyNode.ts'
import { currentStatus } from '../currentStatus.ts'
import type { RequestContext } from './requestContext.ts'

export interface Router {
  readonly node: AnyNode
  readonly routes: Routes
  /** Checks the rights of a client. Default: only pages of other web sites are refused. */
  readonly guard?: AccessGuard
  /** Forwards requests to the leader. Default: redirect clients to it. */
  readonly forwarder?: Forwarder
  /** Whether to admit a new connection. Default: always. */
  readonly mayConnect?: () => boolean
}

/** Default guard. It refuses only requests from pages of other web sites. */
const PAGES_ONLY = createGuard()

/** Resolves with the response, or with `undefined` if the handler writes it. */
export async function respond(
  service: Router,
  request: IncomingMessage,
  response: ServerResponse,
  sent = request.url ?? '/',
): Promise<HttpReply | undefined> {
  const { guard = PAGES_ONLY } = service
  try {
    const target = targetOf(sent)
    const right = guard(request, target)
    const { url, path, params } = target
    const { handler, rest } = findRoute(service.routes, request.method ?? 'GET', path)
    const call = { request, response, url, rest, params, body: new Body(response), right }
    const route = `${request.method} ${path.slice(0, path.length - rest.length)}`
    const warning =
      isRead(request) || url === path ? undefined : checkWriteParameters(route, params)
    if (warning === undefined) return await runOrForward(service, call, handler)
    response.setHeader('rxraft-warning', warning)
    const reply = await runOrForward(service, call, handler)
    return reply && withWarning(reply, warning)
  } catch (error) {
    return replyTo(error, request.headers['idempotency-key'] !== undefined)
  }
}

/** Few people look at headers. The response to a write is a JSON object. */
const withWarning = (reply: HttpReply, warning: string): HttpReply => ({
  ...reply,
  body: JSON.stringify({ ...(JSON.parse(String(reply.body)) as object), warning }),
})

/**
 * Forwards the request if only the leader can answer it. Tries again after an election, which may
 * have made this server the leader.
 */
async function runOrForward(
  service: Router,
  call: RequestContext,
  handler: Handler,
): Promise<HttpReply | undefined> {
  const { forwarder, mayConnect = () => true } = service
  if (!isRead(call.request)) await forwarder?.leader()
  let tried: NodeId | undefined
  for (;;) {
    const reply = await runHandler(service, call, handler)
    const leader = reply?.leader
    if (leader === undefined || leader.id === tried) return reply
    // A connection to the leader needs a file descriptor, as a client does.
    if (forwarder === undefined || !mayForward(call.request) || !mayConnect()) return reply
    if (await forwarder.forward(call, leader)) return undefined
    await forwarder.leader(leader.id)
    tried = leader.id
  }
}

async function runHandler(
  service: Router,
  call: RequestContext,
  handler: Handler,
): Promise<HttpReply | undefined> {
  try {
    return await handler(call)
  } catch (error) {
    // Witnesses have no data. Redirect to the leader, which has.
    if (error instanceof NoState) return replyToWrite(error, call.url, currentStatus(service.node))
    throw error
  }
}
