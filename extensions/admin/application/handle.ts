import type { IncomingMessage, ServerResponse } from 'node:http'
import { NEVER } from 'rxjs'
import { BODY_BYTES } from '../http/memberRoutes.ts'
import { refuse, send, unavailable } from '../http/replies.ts'
import type { RequestContext } from '../http/requestContext.ts'
import { nameOf, targetOf } from '../http/requests.ts'
import { respond } from '../http/respond.ts'
import { findRoute, hasRoute, routesOf, type Routes } from '../http/routes.ts'
import type { NodeRouter } from './routers.ts'
import { HEALTH_CHECKS } from './tokenGuard.ts'

/** Paths at which each server has its own answer. The others concern the whole cluster. */
const PER_SERVER = [
  ...HEALTH_CHECKS,
  '/status',
  '/metrics',
  '/backup',
  '/snapshot',
  '/debug/config',
  '/debug/log',
  '/debug/trace',
]

/** Milliseconds after which a client that reads nothing is dropped. A snapshot may take as long. */
const RELAY_TIMEOUT = 600_000

/** Answers a request, or calls `otherwise` for an unknown path. `url` is its path and query below the prefix. */
export type Serve = (
  request: IncomingMessage,
  response: ServerResponse,
  url: string,
  otherwise: () => void,
) => void

/** Returns false for an unknown path, and true if it has sent the browser to the dashboard. */
export function screen(
  routes: Routes,
  request: IncomingMessage & { readonly originalUrl?: string },
  response: ServerResponse,
  url: string,
): boolean | { readonly member: string | undefined; readonly rest: string; readonly path: string } {
  const [, member, rest = url] = /^\/servers\/([^/?]+)(\/.*)$/.exec(url) ?? []
  const path = pathOf(rest)
  if (path === '' || path === '/') {
    // The location is relative, because a proxy may have removed a prefix of its own.
    const last = pathOf(request.originalUrl ?? request.url ?? '')
      .split('/')
      .at(-1)
    send(response, { status: 302, headers: { location: last ? `./${last}/ui` : 'ui' }, body: '' })
    return true
  }
  return hasRoute(routes, path) && { member, rest, path }
}

/** Answers a request. Returns false for an unknown path. */
export function handle(
  router: NodeRouter,
  request: IncomingMessage,
  response: ServerResponse,
  url: string,
): boolean {
  const found = screen(router.routes, request, response, url)
  if (typeof found === 'boolean') return found
  const { member, rest, path } = found
  const isRelayed = member !== undefined && PER_SERVER.includes(path)
  const routes = isRelayed ? relayTo(router, member, path) : router.routes
  respond({ ...router, routes }, request, response, rest)
    .then((reply) => reply && send(response, reply))
    .catch(() => response.destroy())
  return true
}

export const pathOf = (url: string): string => url.split('?')[0]!

function relayTo(router: NodeRouter, member: string, path: string): Routes {
  const relay = async ({ node, routes, isMember, forwarder }: NodeRouter, call: RequestContext) => {
    // Strangers may check the health of this server, but must not make it ask others.
    router.guard(call.request, targetOf('/status'))
    const id = nameOf(member)
    if (id === node.id) return findRoute(routes, call.request.method!, path).handler(call)
    if (!isMember(id)) throw refuse(404, 'not-found', `${id} is not a member`)
    await call.body.read(BODY_BYTES, 'body')
    call.response.setTimeout(RELAY_TIMEOUT, () => call.response.destroy())
    if (await forwarder.forward(call, { id }, NEVER)) return undefined
    return unavailable('unreachable', `${id} gives no answer: it is down, or does not call admin()`)
  }
  return routesOf(router, { [path]: { GET: relay, POST: relay } })
}
