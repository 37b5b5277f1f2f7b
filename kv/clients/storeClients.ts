import type { IncomingMessage, Server } from 'node:http'
import { EMPTY, ignoreElements, merge, type Observable } from 'rxjs'
import type { Members, NodeId, Notice } from 'rxraft'
import { serveClients } from 'rxraft/client/server'
import { serveWebSockets, tokenOf } from 'rxraft/client/websocket'
import { withCoordination } from '../coordination/clientChecks.ts'
import { refusalMessage, missingRightBy } from '../access/clientRights.ts'
import type { HttpSecurity } from '../access/httpSecurity.ts'
import {
  ADMIN,
  createGuard,
  type AccessGuard,
  type Identify,
} from '../../extensions/admin/access/guard.ts'
import { pageRules } from '../access/ownNames.ts'
import { trackRequests } from '../access/revocation.ts'
import { formatAddress, memberAddressesOf } from '../../extensions/admin/addresses.ts'
import { clientService } from './clientService.ts'
import { LeaderChecks } from './leaderChecks.ts'
import type { ChangeBuffer } from '../changes/changeBuffer.ts'
import { WEBSOCKET_PATH } from '../http/apiServer.ts'
import type { StoreNode } from '../store/types.ts'
import { targetOf } from '../../extensions/admin/http/requests.ts'
import type { KeyServices } from '../http/service.ts'
import type { ServeOptions } from '../serveOptions.ts'

type StoreClientsOptions = Pick<
  ServeOptions,
  | 'cluster'
  | 'clients'
  | 'clientsSecret'
  | 'forward'
  | 'hosts'
  | 'maxDescriptors'
  | 'maxValueBytes'
  | 'origins'
  | 'tls'
  | 'trustProxy'
> &
  Pick<KeyServices, 'limits'>

/**
 * Serves clients of `rxraft/kv`: over TCP if the options name a port, and over WebSockets on the
 * HTTP port.
 */
export function serveStoreClients(
  node: StoreNode,
  changes: ChangeBuffer,
  server: Server,
  options: StoreClientsOptions,
  entrance: Pick<HttpSecurity, 'identify' | 'access' | 'changed$'>,
): Observable<Notice> {
  const { clients, clientsSecret: secret, origins = [], cluster, maxValueBytes } = options
  // A token decides about the rights of its client. Without one, the secret gives all rights.
  const needsSecret = (request: IncomingMessage): boolean =>
    secret !== undefined && (entrance.access.takes !== 'token' || tokenOf(request) === undefined)
  // Like a token, the secret is unknown to pages of other sites, so any host name may lead here.
  const identify: Identify = (request) =>
    needsSecret(request) ? { ...ADMIN, hasToken: true } : entrance.identify(request)
  const guard = createGuard(identify, pageRules(node, options))
  const { checkRequest, end$ } = loginCheck(guard, entrance.changed$)
  const lackOf = missingRightBy(identify)
  const checks = new LeaderChecks({ node, limits: options.limits })
  const keys = clientService(node, changes, maxValueBytes, lackOf, checks)
  const port = {
    cluster,
    forward: options.forward !== false,
    ...withCoordination(keys, { node, checks, lackOf }),
    ...(options.maxDescriptors !== undefined && { maxDescriptors: options.maxDescriptors }),
    // `checkOptions` never subscribes, and needs no warning of that.
    strict: false,
  }
  const web$ = serveWebSockets(node, {
    ...port,
    server,
    trustProxy: options.trustProxy ?? false,
    path: WEBSOCKET_PATH,
    origins,
    checkRequest,
    addressOf: webAddressOf,
    ...(secret !== undefined && { secret, needsSecret }),
  })
  const listen = clients && formatAddress(clients)
  const tcp$ = listen && serveClients(node, { ...port, ...clientSecurity(options), listen })
  return merge(merge(checks.run(), end$).pipe(ignoreElements()), web$, tcp$ || EMPTY)
}

/**
 * Admits WebSocket clients that the guard allows, and disconnects them when they lose rights.
 */
function loginCheck(guard: AccessGuard, changed$: Observable<unknown>) {
  const check = (request: IncomingMessage) => guard(request, targetOf(WEBSOCKET_PATH))
  const { add, end$ } = trackRequests(check, changed$)
  const checkRequest = (request: IncomingMessage): string | undefined => {
    const fault = refusalMessage(() => void check(request))
    if (fault === undefined) add(request, request.socket)
    return fault
  }
  return { checkRequest, end$ }
}

const webAddressOf = (id: NodeId, members: Members): string | undefined => {
  const http = memberAddressesOf(members, id)?.http
  return http && `${http.replace(/^http/, 'ws')}${WEBSOCKET_PATH}`
}

/**
 * Authenticates TCP clients by their own secret, or else by certificates as the servers have them.
 */
function clientSecurity({ clientsSecret, tls }: StoreClientsOptions) {
  if (clientsSecret !== undefined) return { secret: clientsSecret }
  return tls === undefined ? {} : { tls }
}
