import { createServer, type Server } from 'node:http'
import type { AccessGuard } from '../access/guard.ts'
import { missingRight, needOf, ROLES } from '../access/rights.ts'
import { refuse, send } from '../http/replies.ts'
import { respond, type Router } from '../http/respond.ts'
import { CALLER_ROLE } from './tunnels.ts'

/** Answers one request in each tunnel that it gets as a `connection`. It has no port. */
export function peerServer(services: Pick<Router, 'node' | 'routes'>): Server {
  const router = { ...services, guard: byCallerRole }
  const used = new WeakSet<object>()
  // The application may run with `--insecure-http-parser`.
  return createServer({ insecureHTTPParser: false }, (request, response) => {
    // A body without its length could look like a request.
    if (used.has(request.socket)) return
    used.add(request.socket)
    response.setHeader('connection', 'close')
    respond(router, request, response)
      .then((reply) => reply && send(response, reply.leader ? { ...reply, status: 307 } : reply))
      .catch(() => response.destroy())
  })
}

/** Without a role, the member asks for itself. */
const byCallerRole: AccessGuard = ({ method = 'GET', headers }, target) => {
  const named = headers[CALLER_ROLE] ?? 'admin'
  const right = { role: ROLES.find((role) => role === named) ?? 'read' }
  const need = needOf(method, target)
  const lack = need && missingRight(right, need)
  if (lack !== undefined) throw refuse(403, 'forbidden', lack)
  return right
}
