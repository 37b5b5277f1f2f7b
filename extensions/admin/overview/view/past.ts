import type { NodeId } from 'rxraft'
import type { Absence, ServerHistory } from '../overview.ts'
import type { RoleSince } from '../report.ts'

/** What a server did, and when it did not answer. The last absence may end at `Infinity`. */
export interface Past {
  readonly roles: readonly RoleSince[]
  readonly absences: readonly (Absence & { readonly wasStopped: boolean })[]
}

/** Milliseconds that a server takes at most to stop. */
const STOP_TIMEOUT = 10_000

/**
 * The past of a server. It forgets its own when it stops, so the server with the longest memory
 * fills in the time before.
 */
export function pastOf(id: NodeId, own: ServerHistory, all: readonly ServerHistory[]): Past {
  const { at, lostAt, roles, events, facts } = own
  const [other] = all
    .filter((it) => it !== own && it.facts.startedAt !== undefined)
    .sort((a, b) => a.since - b.since)
  const starts = events.filter(({ type }) => type === 'started').map((event) => event.at)
  const ownSince = Math.min(roles[0]?.at ?? Infinity, ...starts)
  const seen = (other === undefined ? [] : absencesSeenBy(other, id)).flatMap(({ from, to }) => {
    // If the server kept running, only the contact was lost.
    const start = from < ownSince ? ownSince : starts.find((time) => time > from && time <= to)
    const isKnown = own.absences.some((it) => it.to === start)
    return start === undefined || isKnown ? [] : [{ from, to: Math.min(to, start) }]
  })
  const hasRunBefore = seen.length > 0 || (at > 0 && facts.startedAt === undefined)
  const answersPeers = at === 0 && other?.facts.peers?.some((it) => it.id === id && it.isAnswering)
  const borrowed = (hasRunBefore || answersPeers ? (other?.roles ?? []) : [])
    .filter((role) => role.at < ownSince)
    .map((role): RoleSince => ({ ...role, role: role.leader === id ? 'leader' : 'follower' }))
  const open = at > 0 && lostAt !== undefined ? [{ from: lostAt, to: Infinity }] : []
  return {
    roles: [...borrowed, ...roles],
    absences: [...seen, ...own.absences, ...open]
      .sort((a, b) => a.from - b.from)
      .map((absence) => ({
        ...absence,
        wasStopped: events.some(
          (it) =>
            it.type === 'stopped' &&
            it.at < absence.to &&
            it.at > absence.from - STOP_TIMEOUT &&
            !starts.some((start) => start > it.at && start < absence.from),
        ),
      })),
  }
}

function absencesSeenBy({ events }: ServerHistory, id: NodeId): Absence[] {
  const about = events.filter((event) => 'peer' in event && event.peer === id)
  return about.flatMap(({ type, at }, i) => {
    const found = about.slice(i).find((event) => event.type === 'peerFound')
    return type === 'peerLost' ? [{ from: at, to: found?.at ?? Infinity }] : []
  })
}
