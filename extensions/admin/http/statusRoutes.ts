import { firstValueFrom, filter, timeout } from 'rxjs'
import { whyLeaderless, type Status } from 'rxraft'
import { archivesOf } from 'rxraft/internal'
import { confirmedId } from '../membership/identities.ts'
import { diagnosisOf, type DiagnosisSources } from '../monitoring/diagnosis.ts'
import { listedMembers } from '../memberList.ts'
import { json, unavailable, type HttpReply } from './replies.ts'
import type { RequestContext } from './requestContext.ts'
import type { AnyNode } from '../anyNode.ts'
import type { Access } from '../monitoring/diagnosis.ts'
import type { MemberAddresses } from '../addresses.ts'
import type { MeasuredLimits } from '../limitUsage.ts'
import { routesOf, type Routes } from './routes.ts'
import { currentStatus, latestOf } from '../currentStatus.ts'
import type { PeerAccess } from '../httpClient/peers.ts'

export interface StatusServices extends DiagnosisSources, PeerAccess {
  readonly node: AnyNode
  /** Name of the cluster. */
  readonly cluster: string
  /** Addresses of this server by its own options. */
  readonly place?: MemberAddresses | undefined
  /** What clients must show. */
  readonly access?: Access
  readonly limits?: MeasuredLimits
  /** Whether the node is finishing its work before it stops. */
  readonly isStopping?: () => boolean
}

export const statusRoutes = (services: StatusServices): Routes =>
  routesOf(services, {
    '/status': { GET: status },
    '/access': { GET: access },
    '/healthz': { GET: health },
    '/readyz': { GET: readiness },
  })

async function status(service: StatusServices): Promise<HttpReply> {
  const { node, cluster, place, access } = service
  const known = currentStatus(node)
  const { members, leader, fingerprint, identity, snapshots, ...now } = known
  return json(200, {
    cluster,
    place,
    ...now,
    snapshots: snapshots?.map(({ index, term }) => ({ index, term })),
    leader: leader ?? null,
    fingerprint: fingerprint ?? null,
    identity: confirmedId(identity) ?? null,
    members: listedMembers(members),
    ...(await diagnosisOf(service, known)),
    limits: service.limits?.usage(),
    waiting: latestOf(node.waiting$),
    archives: archivesOf(node, now.appliedIndex, Date.now()),
    ...(service.tunnelTo && { relays: true }),
    ...(access && { access }),
  })
}

/** What the client may do, for pages and programs that show only what works. */
function access(_service: StatusServices, { right }: RequestContext): HttpReply {
  const { role, prefix = '' } = right!
  return json(200, { role, prefix })
}

function health({ node }: StatusServices): HttpReply {
  currentStatus(node)
  return json(200, { ok: true })
}

/** Milliseconds to apply what was committed before a health check. A busy database always has such entries. */
const APPLY_TIMEOUT = 500

/** The status once the machine has applied this much, or after the timeout. */
async function statusAfter(node: AnyNode, index: number): Promise<Status> {
  const applied$ = node.status$.pipe(
    filter(({ appliedIndex }) => appliedIndex >= index),
    timeout(APPLY_TIMEOUT),
  )
  return firstValueFrom(applied$).catch(() => currentStatus(node))
}

async function readiness({ node, contacts, isStopping }: StatusServices): Promise<HttpReply> {
  const { commitIndex } = currentStatus(node)
  const now = await statusAfter(node, commitIndex)
  const isReady = latestOf(node.isReady$)
  const waiting = latestOf(node.waiting$)
  if (waiting && !isReady) return unavailable('waiting', `${waiting.message}: ${waiting.remedy}`)
  const why = whyLeaderless(now, contacts.isReachable)
  if (why !== undefined) return unavailable('no-leader', why)
  const { appliedIndex, isCaughtUp, difference } = now
  if (difference)
    return unavailable(
      'diverged',
      `differs from ${difference.peers.join(', ')} at entry ${difference.index}`,
    )
  if (!isCaughtUp || appliedIndex < commitIndex) {
    return unavailable('behind', `applied ${appliedIndex} of ${commitIndex} committed entries`)
  }
  if (now.isReady === false)
    return unavailable(
      'behind',
      'the disk is full or hangs, or the process lacks file descriptors: its log says which. Otherwise a repair is under way',
    )
  if (isReady === false) return unavailable('waiting', 'this replica is joining or leaving')
  if (isStopping?.()) return unavailable('waiting', 'this server is stopping')
  return json(200, { ok: true })
}
