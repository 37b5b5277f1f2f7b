import { Server } from 'node:http'
import {
  concat,
  EMPTY,
  filter,
  NEVER,
  Observable,
  of,
  Subscription,
  share,
  switchMap,
  takeUntil,
  type Observer,
} from 'rxjs'
import { ConfigError, raft } from 'rxraft'
import { clientDescriptors } from 'rxraft/client/server'
import { credentialsOf, createHttpSecurity, type HttpSecurity } from './access/httpSecurity.ts'
import { createGuard } from '../extensions/admin/access/guard.ts'
import { memberPages } from '../extensions/admin/access/memberPages.ts'
import { clientsWarning } from './access/clientsWarning.ts'
import { pageRules } from './access/ownNames.ts'
import { revokeRequests } from './access/revocation.ts'
import { formatAddress, type Member } from '../extensions/admin/addresses.ts'
import { archiveStore } from './archive.ts'
import { coordinateFromFirstUse } from './coordination/firstUse.ts'
import { LogClock } from './store/clock.ts'
import { Contacts } from '../extensions/admin/monitoring/contacts.ts'
import { expireKeys } from './store/expiry.ts'
import { Forwarder } from '../extensions/admin/http/forwarding.ts'
import { ChangeBuffer } from './changes/changeBuffer.ts'
import { jobMetrics } from '../extensions/admin/coordination/metrics.ts'
import { createApiServer } from './http/apiServer.ts'
import { findCluster, type FoundCluster } from './serve/membership/findCluster.ts'
import { requireExistingData } from './serve/membership/join.ts'
import { Limits } from './limits/limits.ts'
import type { MemberInfo } from '../extensions/admin/memberList.ts'
import { createOverview } from '../extensions/admin/overview/streams.ts'
import { markSecondCluster } from './serve/membership/secondClusterMarker.ts'
import { writeMembershipMarker } from './serve/membership/membershipMarker.ts'
import { logLine, type LogLine } from '../extensions/admin/monitoring/logLine.ts'
import { Monitor } from '../extensions/admin/monitoring/monitor.ts'
import { logLines } from '../extensions/admin/monitoring/logLines.ts'
import { explainError, forClients, formatNotice } from './explainError.ts'
import { inFlags } from './flags.ts'
import { pageIn } from '../extensions/admin/http/pageFiles.ts'
import {
  monitoringRoutes,
  nodeRoutes,
  type MonitoringServices,
  type NodeServices,
} from '../extensions/admin/routes.ts'
import { storeRoutes } from './http/routes.ts'
import type { KeyServices } from './http/service.ts'
import { countKeys, keysIn } from './overview.ts'
import { asFixedMember, fixedNode, ownAddresses } from './serve/fixedMember.ts'
import { engineOptions, type Launch, type NodeParts, type ServedNode } from './serve/launch.ts'
import { asJoiningReplica, asReplica, checkReplica } from './serve/replica.ts'
import type { ServeOptions } from './serveOptions.ts'
import { serveStoreClients } from './clients/storeClients.ts'

/** Milliseconds that responses in progress have to finish when the server stops. */
const CLOSE_TIMEOUT = 1_000

/** The build puts the dashboard with the page for keys beside the program. */
const page = pageIn(
  new URL(import.meta.url.endsWith('.ts') ? '../dist/kv/ui/' : './ui/', import.meta.url),
)

/** A line of the log. `server` is missing until the id is known. */
export interface ServerLine extends LogLine {
  readonly server?: string
}

/**
 * Runs a server while it is subscribed to, and emits log lines for the operator. Errors if the
 * server fails. Completes after `stop$` emits. Unsubscribing stops the server at once.
 */
export function serve(options: ServeOptions): Observable<ServerLine> {
  const { id, joinOptions, replica, data, members, isExisting = false } = options
  if (replica !== undefined) return run(options, asReplica(options, replica))
  if (joinOptions === undefined) {
    const checked$ = isExisting ? requireExistingData(id, data) : EMPTY
    return concat(checked$, run(options, asFixedMember(options, members)))
  }
  const joining = { ...joinOptions, credentials: credentialsOf(options) }
  const launchFor = ({ members, hasReplicas }: FoundCluster): Launch =>
    hasReplicas && joining.as === 'voters'
      ? asJoiningReplica(options, joining)
      : asFixedMember(options, toPeers(members))
  const found$ = findCluster(joining, data).pipe(takeUntil(options.stop$ ?? NEVER))
  return found$.pipe(
    switchMap((found) => ('code' in found ? of(found) : run(options, launchFor(found)))),
  )
}

/** Throws `ConfigError` for options that a server would refuse. Opens no port and no directory. */
export function checkOptions(options: ServeOptions): void {
  if (options.replica !== undefined) checkReplica(options, options.replica)
  const node = options.replica
    ? raft({ ...engineOptions(options), id: 'a', storage: () => NEVER })
    : fixedNode(options, options.members)
  const security = createHttpSecurity(options, () => undefined)
  void archiveStore(node, options)
  try {
    void serveStoreClients(node, new ChangeBuffer(node), new Server(), options, security)
  } catch (error) {
    throw error instanceof ConfigError ? forClients(error) : error
  }
}

const toPeers = (found: readonly MemberInfo[]): Member[] =>
  found.flatMap(({ id, peer, http }) =>
    peer === undefined || http === undefined ? [] : [{ id, peer, http }],
  )

function run(options: ServeOptions, launch: Launch): Observable<ServerLine> {
  return new Observable((subscriber) => {
    let { id } = options
    let record = (line: LogLine): LogLine => line
    const limits = new Limits({
      ...options,
      // A replica learns its id from its directory.
      get id() {
        return id
      },
    })
    const parts = { limits }
    const observer = {
      next: (line: LogLine) => subscriber.next({ ...record(line), server: id }),
      error: (cause: unknown) => {
        markSecondCluster(cause, options.data)
        subscriber.error(explainError(cause, options))
      },
      complete: () => subscriber.complete(),
    }
    const beforeStart = (node: ServedNode): void => {
      // Five parts only watch the steps, and each subscription would cost time in every step.
      const watched = { ...node, trace$: node.trace$.pipe(share()) }
      const monitor = new Monitor(watched, options.settings)
      id = node.id
      record = (line) => monitor.record(line)
      subscriber.add(startServices({ ...parts, node, watched, monitor }, options, observer))
    }
    subscriber.add(launch(parts, beforeStart).subscribe(observer))
  })
}

/** Starts all that a server has beside its node. Call it before the node starts. */
function startServices(
  parts: NodeParts & {
    readonly node: ServedNode
    readonly watched: ServedNode
    readonly monitor: Monitor
  },
  options: ServeOptions,
  { next, error }: Observer<LogLine>,
): Subscription {
  const { node, watched, monitor, limits } = parts
  const running = new Subscription()
  running.add(coordinateFromFirstUse(node))
  const changes = new ChangeBuffer(node, limits.sizes.changes)
  const clock = new LogClock(node)
  const contacts = new Contacts(watched)
  running.add(monitor.start())
  const security = createHttpSecurity(options, next)
  const overview = createOverview(
    {
      ...options,
      node: watched,
      limits,
      metrics$: monitor.metrics$,
      namesOf: keysIn,
      formatNotice,
      measure: () => countKeys(node),
    },
    security.credentials,
  )
  running.add(overview.start())
  const server = createApi(
    { node, monitor, contacts, changes, clock, overview, limits },
    options,
    security,
    next,
  )
  server.on('error', error)
  running.add(security.notices$.subscribe({ next }))
  const bypass = clientsWarning(options)
  if (bypass !== undefined) next(logLine('access-file-bypassed', bypass))

  // A replica says itself why it has no leader, and what to do.
  const lines$ = logLines(watched, contacts.isReachable, formatNotice).pipe(
    filter(({ code }) => code !== 'no-leader' || node.waiting$ === undefined),
  )
  running.add(lines$.subscribe({ next, error }))
  running.add(limits.watch(node).subscribe({ next, error }))
  running.add(archiveStore(node, options).subscribe({ next, error: () => undefined }))
  running.add(expireKeys(node, clock).subscribe({ error: () => undefined }))
  running.add(writeMembershipMarker(node, options.data).subscribe({ next, error: () => undefined }))
  running.add(
    serveStoreClients(node, changes, server, { ...options, limits }, security).subscribe({
      next,
      error,
    }),
  )
  // Without a host, Node.js listens on `::`, and on `0.0.0.0` if the machine has no IPv6.
  server.listen(options.http.host === '::' ? { port: options.http.port } : options.http)
  running.add(() => close(server))
  return running
}

/** Creates the HTTP API. The caller makes it listen. */
function createApi(
  parts: Pick<
    KeyServices & NodeServices & MonitoringServices,
    'node' | 'monitor' | 'contacts' | 'changes' | 'clock' | 'overview' | 'limits'
  >,
  options: ServeOptions,
  { identify, changed$, ...security }: HttpSecurity,
  report: (line: LogLine) => void,
): Server {
  const { node } = parts
  const { cluster, data, http, maxValueBytes, maxDescriptors } = options
  const isMemberPage = memberPages(node)
  const guard = createGuard(identify, { ...pageRules(node, options), isMemberPage })
  const mayConnect = clientDescriptors({
    report: (message) => report(logLine('accept-failed', inFlags(message))),
    ...(maxDescriptors !== undefined && { maxDescriptors }),
  })
  const forwarder = new Forwarder(node, () => security.credentials().ca)
  const place = ownAddresses(options)
  const machineMetrics = (prefix?: string) => jobMetrics(node, prefix)
  const services = {
    ...parts,
    ...security,
    machineMetrics,
    cluster,
    data,
    maxValueBytes,
    place,
    page,
  }
  const server = createApiServer({
    node,
    routes: { ...nodeRoutes(services), ...monitoringRoutes(services), ...storeRoutes(services) },
    httpTls: security.httpTls,
    guard,
    isMemberPage,
    mayConnect,
    ...(options.forward !== false && { forwarder }),
  })
  const url = `${security.httpTls ? 'https' : 'http'}://${formatAddress(http)}`
  server.on('listening', () => report(logLine('listening', `serving HTTP on ${url}`)))
  const revoked = revokeRequests(server, guard, changed$).subscribe()
  return server.on('close', () => revoked.unsubscribe())
}

function close(server: Server): void {
  server.close()
  server.closeIdleConnections()
  setTimeout(() => server.closeAllConnections(), CLOSE_TIMEOUT).unref()
}
