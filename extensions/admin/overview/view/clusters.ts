import { shortIdentity } from '../../membership/identities.ts'
import { historyOf, isStranger, NO_HISTORY, type Overview } from '../overview.ts'
import type { Health } from '../view.ts'
import { capitalize, formatList, formatWord } from './format.ts'

/** A server, and the cluster that it says it belongs to. */
export interface Claim {
  readonly id: string
  /** Missing until the cluster has one. */
  readonly identity?: string | null | undefined
}

/** What the server that gathers, and those that answer at the members' addresses, say. */
export function claimsIn(overview: Overview): Claim[] {
  const members = historyOf(overview, overview.by).facts.members ?? []
  return [overview.by, ...members.map(({ id }) => id)].flatMap((id) => {
    const { lostAt, facts } = historyOf(overview, id)
    return lostAt === undefined ? [{ id: facts.id ?? id, identity: facts.identity }] : []
  })
}

/** A new replica, or a server of another cluster, may answer at a member's address. It counts for nothing here. */
export function withoutStrangers(overview: Overview): Overview {
  const servers = Object.entries(overview.servers).map(([id, history]) =>
    isStranger(overview, id, history.facts) ? [id, NO_HISTORY] : [id, history],
  )
  return { ...overview, servers: Object.fromEntries(servers) as Overview['servers'] }
}

/** No cluster is healthy while servers that should be one belong to several. */
export function comparingClusters(health: Health, claims: readonly Claim[]): Health {
  const identities = [...new Set(claims.flatMap(({ identity }) => identity ?? []))]
  if (identities.length < 2) return health
  const clusters = identities.map((identity) => {
    const ids = claims.filter((claim) => claim.identity === identity).map(({ id }) => id)
    return `${shortIdentity(identity)} (${[...new Set(ids)].sort().join(', ')})`
  })
  const isOutage = health.level === 'outage'
  const refused = health.isOnlyFull ? 'New data is' : 'Writes are'
  const headline = `${capitalize(formatWord(identities.length))} clusters answer.`
  return {
    ...health,
    level: isOutage ? 'outage' : 'warning',
    headline: isOutage ? `${headline} ${refused} refused.` : headline,
    detail: [
      { strong: `${formatList(clusters)} share no data.` },
      ' Keep one. Back up and stop the other servers, and let them join with empty directories.',
    ],
  }
}
