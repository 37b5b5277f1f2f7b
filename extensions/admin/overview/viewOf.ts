import { historyOf, type Overview } from './overview.ts'
import { clientTotalsOf } from './view/clients.ts'
import { claimsIn, comparingClusters, withoutStrangers, type Claim } from './view/clusters.ts'
import { commitsViewOf, writeViewOf } from './view/commits.ts'
import { blockedConsumersOf } from './view/consumers.ts'
import { electionOf } from './view/election.ts'
import { changesOfLeader, eventsOf } from './view/events.ts'
import { formatBytes, formatCount } from './view/format.ts'
import { healthOf, unreachable } from './view/health.ts'
import { levelViewOf } from './view/level.ts'
import { situationOf, type Situation } from './view/members.ts'
import { outageOf } from './view/outages.ts'
import { serverViewOf } from './view/servers.ts'
import { upgradeOf } from './view/upgrade.ts'
import type { ClusterView } from './view.ts'

/** Milliseconds without a message after which no server counts as answering. */
const REPORT_TIMEOUT = 2_500

/**
 * The cluster at this moment, as everybody sees it. `now` is on the clock of whoever looks. `others` are further
 * servers that should belong to it.
 */
export function viewOf(
  overview: Overview,
  now: number,
  others: readonly Claim[] = [],
): ClusterView {
  const isSilent = now - overview.receivedAt > REPORT_TIMEOUT
  const at = (isSilent ? overview.receivedAt : now) + overview.clockOffset
  const situation = situationOf(withoutStrangers(overview), at)
  const { members, leader } = situation
  const outage = outageOf(situation)
  const health = comparingClusters(healthOf(situation, outage), [...claimsIn(overview), ...others])
  const election = electionOf(situation)
  const level = levelViewOf(situation)
  return {
    cluster: historyOf(overview, overview.by).facts.cluster ?? 'rxraft',
    at,
    servedBy: overview.by,
    isStale: isSilent,
    isApplication: situation.source.facts.host === 'application',
    hasReplicas: situation.hasReplicas,
    hasJobs: members.some(({ history }) => history.facts.hasJobs),
    health: isSilent ? unreachable(health, overview.receivedAt) : health,
    leader,
    servers: members.map((member) => serverViewOf(member, situation)),
    commits: commitsViewOf(situation),
    changesOfLeader: changesOfLeader(situation),
    write: writeViewOf(situation),
    election,
    remedies: isSilent ? undefined : outage?.remedies,
    blockedConsumers: blockedConsumersOf(situation),
    upgrade: upgradeOf(situation),
    level,
    events: eventsOf(situation, election),
    totals: [...totalsOf(situation), ...(level ? [`level ${level.level}`] : [])],
  }
}

/** Such as `41,208 keys` and `rxraft 0.2.0`. */
function totalsOf({ members, source, lastLeader }: Situation): readonly string[] {
  const { appliedIndex, stored, version } = source.facts
  const keys = members.find(({ id }) => id === lastLeader?.id)?.history.facts.keys
  return [
    ...(keys === undefined ? [] : [`${formatCount(keys)} ${keys === 1 ? 'key' : 'keys'}`]),
    ...clientTotalsOf(members),
    ...(appliedIndex === undefined ? [] : [`log entry ${formatCount(appliedIndex)}`]),
    ...(stored === undefined ? [] : [`${formatBytes(stored)} on each disk`]),
    ...(version === undefined ? [] : [`rxraft ${version}`]),
  ]
}
