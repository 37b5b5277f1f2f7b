import { share, Subscription, takeUntil, type Observable } from 'rxjs'
import { boundaryOf } from 'rxraft/internal'
import type { AccessGuard } from '../access/guard.ts'
import type { AnyNode } from '../anyNode.ts'
import { latestOf } from '../currentStatus.ts'
import { Forwarder } from '../http/forwarding.ts'
import type { Router } from '../http/respond.ts'
import { memoryUsageOf, type MeasuredLimits } from '../limitUsage.ts'
import { listedMembers } from '../memberList.ts'
import { Contacts } from '../monitoring/contacts.ts'
import { logLines } from '../monitoring/logLines.ts'
import { Monitor } from '../monitoring/monitor.ts'
import { createOverview } from '../overview/streams.ts'
import { monitoringRoutes, nodeRoutes } from '../routes.ts'
import { peerServer } from '../tunnel/peerServer.ts'
import { createTunnels } from '../tunnel/tunnels.ts'
import { detectJobs, namesIn, optionalJobRoutes } from './jobs.ts'
import { page } from './page.ts'
import { jobMetrics } from '../coordination/metrics.ts'

/** Answers the requests to one node. */
export interface NodeRouter extends Router {
  readonly guard: AccessGuard
  readonly forwarder: Forwarder
  readonly isMember: (id: string) => boolean
}

/** A node has one recording and one end for its tunnels, however many handlers serve it. */
const routers = new WeakMap<object, Omit<NodeRouter, 'guard'>>()

export function routerOf(node: AnyNode, guard: AccessGuard, directory?: string): NodeRouter {
  if (!routers.has(node.tools)) routers.set(node.tools, start(passive(node), directory))
  return { ...routers.get(node.tools)!, guard }
}

/** Records the node and answers its peers, until it ends. */
function start(node: AnyNode, directory: string | undefined): Omit<NodeRouter, 'guard'> {
  const { tools } = node
  const isMember = (id: string): boolean => {
    const members = latestOf(node.members$)
    return members !== undefined && listedMembers(members).some((member) => member.id === id)
  }
  const { open: tunnelTo, accepted$ } = createTunnels(tools, isMember)
  const contacts = new Contacts(node)
  const monitor = new Monitor(node)
  const hasJobs = detectJobs(node)
  // An adapter in a `pipe` describes itself only when it has started.
  const described = <const T extends object>(services: T) => ({
    ...services,
    node,
    get cluster() {
      return tools.describe().cluster ?? 'rxraft'
    },
    get data() {
      return directory ?? tools.describe().directory
    },
  })
  const overview = createOverview(
    described({
      host: 'application',
      // `full$` refuses nothing without `grows`, so the dashboard asks the node's state about it.
      limits: memoryLimit(node, () => false),
      metrics$: monitor.metrics$,
      namesOf: namesIn,
      measure: async () => ({ hasJobs: await hasJobs() }),
    }),
    {},
    tunnelTo,
  )
  const limits = memoryLimit(node, () => latestOf(node.status$)?.full.includes(node.id) === true)
  const certificates = () => certificatesOf(node)
  const services = { contacts, monitor, overview, page, tunnelTo, limits, certificates }
  let isStopping = false
  node.onStop(() => (isStopping = true))
  const routes = {
    ...nodeRoutes(described({ ...services, isStopping: () => isStopping })),
    ...monitoringRoutes(
      described({
        ...services,
        machineMetrics: async (prefix?: string) =>
          (await hasJobs().catch(() => false)) ? jobMetrics(node, prefix) : [],
      }),
    ),
    ...optionalJobRoutes(node, hasJobs),
  }
  const peers = peerServer({ node, routes })

  const running = new Subscription()
  running.add(monitor.start())
  running.add(overview.start())
  running.add(logLines(node, contacts.isReachable).subscribe((line) => monitor.record(line)))
  running.add(accepted$.subscribe((tunnel) => peers.emit('connection', tunnel)))
  tools.ending$.subscribe(() => running.unsubscribe())
  return { node, routes, isMember, forwarder: new Forwarder(node, undefined, tunnelTo) }
}

/** Watching a node must not swallow a failure that would end the process. */
function passive(node: AnyNode): AnyNode {
  const inner = boundaryOf(node)?.innerOf(node) ?? node
  const untilEnd = <T>(value$: Observable<T>) => value$.pipe(takeUntil(node.tools.ending$))
  return {
    ...node,
    ...inner,
    // Not wrapped: `serveCoordination` uses this object as the key of its one server for each node.
    commits$: node.commits$,
    // Five parts read it, and each subscription would cost time in every step.
    trace$: untilEnd(inner.trace$).pipe(share()),
    role$: untilEnd(inner.role$),
    leader$: untilEnd(inner.leader$),
    members$: untilEnd(inner.members$),
  }
}

/** The one limit that every application has. `isReported` stands for its own `full$`. */
const memoryLimit = ({ tools }: AnyNode, isReported: () => boolean): MeasuredLimits => ({
  usage: () => {
    const memory = memoryUsageOf(tools)
    return { memory: { ...memory, isFull: memory.isFull || isReported() }, disk: null }
  },
})

const certificatesOf = ({ tools }: AnyNode) =>
  (tools.describe().certificates ?? []).map(({ what, end }) => ({
    port: 'listen' as const,
    what,
    ends: new Date(end).toISOString(),
  }))
