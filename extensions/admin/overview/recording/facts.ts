import {
  asapScheduler,
  auditTime,
  combineLatest,
  defer,
  filter,
  map,
  repeat,
  scan,
  startWith,
  timer,
  withLatestFrom,
  type Observable,
} from 'rxjs'
import { whyLeaderless, type NodeId, type Notice, type Peer, type Step } from 'rxraft'
import type { Metrics } from 'rxraft/metrics'
import { archivesOf, isGood } from 'rxraft/internal'
import { currentStatus, latestOf } from '../../currentStatus.ts'
import { listedMembers } from '../../memberList.ts'
import type { MeasuredLimits } from '../../limitUsage.ts'
import type { AnyNode } from '../../anyNode.ts'
import { REPORT_INTERVAL } from '../overview.ts'
import type { Facts, PeerFacts, Shortage } from '../report.ts'
import { isContactNotice } from './events.ts'
import { NO_TIMINGS, timingsAfter } from './timings.ts'

export interface FactSources {
  readonly node: AnyNode
  readonly metrics$: Observable<Metrics>
  readonly limits: MeasuredLimits
  /** Measures the machine, once a second while somebody looks. */
  readonly measure?: () => Promise<Partial<Facts>>
  readonly cluster: string
  /** Directory of the log. */
  readonly data: string | undefined
}

/** A follower without a message for this many ms, or for the longest election timeout, does not answer. */
const CONTACT_TIMEOUT = 1_000

/** Emits at each full second. All servers report together, and the page draws once. */
export const eachSecond = (): Observable<unknown> =>
  defer(() => timer(REPORT_INTERVAL + 2 - (Date.now() % REPORT_INTERVAL))).pipe(
    repeat(),
    startWith(0),
  )

/** Emits what this server knows: once a second, and at once if the headline may change. */
export function watchFacts(
  sources: FactSources,
  step$: Observable<Step>,
  notice$: Observable<Notice>,
): Observable<Partial<Facts>> {
  const { node, metrics$, limits } = sources
  // There is no step while the server loads its log.
  let step: Step | undefined
  const peers = new PeerReports(node)
  const changed$ = step$.pipe(
    // Keep only the latest step: an earlier one would keep its log in memory after a compaction.
    map((next) => {
      const hasChanged = step === undefined || !isAlike(step, next)
      step = next
      return hasChanged
    }),
    filter(Boolean),
    startWith(undefined),
  )
  const contact$ = notice$.pipe(filter(isContactNotice), startWith(undefined))
  return combineLatest([changed$, contact$, eachSecond()]).pipe(
    auditTime(0, asapScheduler),
    withLatestFrom(metrics$.pipe(scan(timingsAfter, NO_TIMINGS), startWith(NO_TIMINGS))),
    map(([, { facts, latest }]) => {
      const status = currentStatus(node)
      const { members, appliedIndex, isCaughtUp, identity } = status
      const listed = listedMembers(members)
      const { cluster, data } = sources
      return {
        ...facts,
        cluster,
        ...(data && { data }),
        ...(identity.isConfirmed && { identity: identity.id! }),
        members: listed,
        outgoing: members.outgoing,
        appliedIndex,
        isCaughtUp,
        waiting: latestOf(node.waiting$) ?? null,
        differsAt: status.difference?.index ?? null,
        blockedConsumers: node.consumerStatus().filter((it) => it.state !== 'running'),
        clients: structuredClone(node.tools.clients),
        archives: archivesOf(node, appliedIndex, Date.now()) ?? null,
        machineVersion: status.machineVersion,
        versions: status.versions,
        level: status.level ?? null,
        seal: status.seal ?? null,
        whyNoLeader: whyLeaderless(status, (id) => isReachable(node.tools.peer(id))) ?? null,
        full: shortageOf(step, limits, status.full.includes(node.id)),
        peers: listed.flatMap(({ id }) =>
          id === node.id || !step ? [] : peers.factsOf(id, step, latest),
        ),
      }
    }),
  )
}

const isAlike = ({ state: a }: Step, { state: b }: Step): boolean =>
  a.members === b.members &&
  a.role.type === b.role.type &&
  a.disk === b.disk &&
  a.isFull === b.isFull &&
  a.catchUp === b.catchUp

const SHORTAGES = {
  heap: '--max-old-space-size',
  container: 'memory',
  flag: '--max-memory',
} as const

/** Full memory counts only if the cluster refuses data because of it. */
function shortageOf(
  step: Step | undefined,
  limits: FactSources['limits'],
  isListed: boolean,
): Shortage | null {
  if (step?.state.disk.isFull) return 'disk'
  const { memory, disk } = limits.usage()
  if (disk?.isFull) return '--max-disk'
  if (memory.isFull && isListed) return SHORTAGES[memory.kind ?? 'container']
  const own = step?.state.rooms.find(({ server }) => server === step.state.config.id)
  return own?.shortage === 'reported' ? 'full$' : null
}

/** The headline changes with the connection, if the transport has one. */
const isReachable = ({ isConnected, sinceMessage }: Peer): boolean =>
  isConnected ?? sinceMessage <= CONTACT_TIMEOUT

/** Adds the progress that a leader knows to the node's record of peers. */
class PeerReports {
  /** When each server last had nothing of a snapshot. */
  readonly #copiesSince = new Map<NodeId, number>()
  #leading = { term: 0, since: 0 }

  constructor(private readonly node: AnyNode) {}

  factsOf(id: NodeId, { at, state }: Step, metrics: Metrics | undefined): PeerFacts {
    const { role, config, commitIndex, term } = state
    const { isConnected } = this.node.tools.peer(id)
    const progress = role.type === 'leader' ? role.progress.find((it) => it.id === id) : undefined
    for (const other of this.#copiesSince.keys())
      if (role.type !== 'leader' || !role.progress.some((it) => it.id === other))
        this.#copiesSince.delete(other)
    if (progress === undefined)
      return { id, isAnswering: isConnected ?? (role.type === 'follower' && role.leader === id) }
    const bytes = progress.snapshotSend?.offset ?? 0
    if (bytes === 0) this.#copiesSince.set(id, at)
    const took = Math.round(at - (this.#copiesSince.get(id) ?? at))
    const behind = Math.round(metrics?.peers.find((it) => it.id === id)?.behind ?? 0)
    if (this.#leading.term !== term) this.#leading = { term, since: at }
    // A new leader does not know yet what the others have, and its metrics are up to a second old.
    const isNewLeader = at - this.#leading.since < 2 * REPORT_INTERVAL
    const isInStep =
      isNewLeader ||
      progress.match >= commitIndex ||
      isGood({ isAnswering: true, behind, isFull: false })
    const timeout = Math.max(CONTACT_TIMEOUT, config.electionTimeoutMax)
    return {
      id,
      isAnswering: isConnected !== false && at - progress.contact <= timeout,
      ...(isInStep ? { behind: 0 } : { behind, lag: commitIndex - progress.match }),
      ...(bytes > 0 && { copied: { bytes, took } }),
    }
  }
}
