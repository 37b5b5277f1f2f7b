import type { NodeId, Term } from 'rxraft'
import { isGood } from 'rxraft/internal'
import type { MemberInfo } from '../../memberList.ts'
import {
  historyOf,
  NO_HISTORY,
  REPORT_INTERVAL,
  type Overview,
  type ServerHistory,
} from '../overview.ts'
import type { Commits, Shortage, Time } from '../report.ts'
import { pastOf, type Past } from './past.ts'
import type { Waiting } from '../../anyNode.ts'

/** The cluster at one moment, as all sentences and lines of the view need it. */
export interface Situation {
  readonly now: Time
  /** The leader if it reports, or else the server that gathers. */
  readonly source: ServerHistory
  /** What the server that gathers, or else another replica, waits for. */
  readonly waiting: Waiting | undefined
  /** The cluster adds and removes its members by itself. */
  readonly hasReplicas: boolean
  /** All members, in the order of their ids. */
  readonly members: readonly MemberState[]
  readonly voters: readonly MemberState[]
  /** How many voters must agree. */
  readonly majority: number
  /** Whether that many answer. */
  readonly hasMajority: boolean
  readonly leader: { readonly id: NodeId; readonly term: Term; readonly since: Time } | undefined
  /** The server that led last, and until when. */
  readonly lastLeader: { readonly id: NodeId; readonly until: Time } | undefined
  /** Since when nobody has led. `undefined` while a server leads. */
  readonly leaderlessSince: Time | undefined
  /** All commits, oldest first. */
  readonly commits: readonly Commits[]
}

/** One member at one moment. */
export interface MemberState extends MemberInfo, Past {
  readonly history: ServerHistory
  /** Whether its reports arrive. */
  readonly isReporting: boolean
  /** It reports, or at least answers its peers. */
  readonly isAnswering: boolean
  /** It reports, but the leader does not hear it. */
  readonly isCutOff: boolean
  /** Since when it does not answer, if any server knows that. */
  readonly lostAt: Time | undefined
  /** The age of the first entry that it lacks, in ms. */
  readonly behind: number
  readonly isBehind: boolean
  /** Its state differs from that of others, so it refuses its callers. */
  readonly differs: boolean
  readonly full: Shortage | undefined
  /** The leader's snapshot, while it copies that. `left` is in ms. */
  readonly copying:
    { readonly bytes: number; readonly of: number; readonly left: number } | undefined
  /** It answers, is in step, and has room on its disk. */
  readonly isGood: boolean
}

/** Names servers for an operator who must find their processes. Nobody chose a replica's id, so its address follows. */
export const processesOf = (servers: readonly MemberInfo[], { hasReplicas }: Situation): string[] =>
  servers.map(({ id, peer }) => (hasReplicas && peer !== undefined ? `${id} (${peer})` : id))

/** Milliseconds in which peers may not have noticed that a server has failed. */
const PEERS_NOTICE = 4_000

const isReporting = ({ at, lostAt }: ServerHistory): boolean => at > 0 && lostAt === undefined

export function situationOf(overview: Overview, now: Time): Situation {
  const own = historyOf(overview, overview.by)
  // The last report of a removed server stays in the overview.
  const ids = [overview.by, ...(own.facts.members ?? []).map(({ id }) => id)]
  const [named] = ids
    .map((id) => historyOf(overview, id))
    .flatMap((history) => (isReporting(history) ? history.roles.slice(-1) : []))
    .filter(({ leader }) => leader !== undefined)
    .sort((a, b) => b.term - a.term || a.at - b.at)
  const leading = named === undefined ? NO_HISTORY : historyOf(overview, named.leader!)
  const source = isReporting(leading) && leading.facts.members ? leading : own
  const members = (source.facts.members ?? []).map((it) => memberStateOf(it, overview, source, now))
  const voters = members.filter(({ role }) => role === 'voter' || role === 'witness')
  const majority = Math.floor(voters.length / 2) + 1
  const hasMajority = voters.filter(({ isAnswering }) => isAnswering).length >= majority
  const leads = members.some(
    ({ id, isAnswering, isReporting, roles }) =>
      id === named?.leader && isAnswering && (!isReporting || roles.at(-1)?.role === 'leader'),
  )
  const leader =
    named && leads ? { id: named.leader!, term: named.term, since: named.at } : undefined
  const lastLeader = lastLeaderAmong(members, now)
  return {
    now,
    source,
    waiting: own.facts.waiting ?? members.flatMap(waitingOf)[0],
    hasReplicas: source.facts.isReplica === true,
    members,
    voters,
    majority,
    hasMajority,
    leader,
    lastLeader,
    leaderlessSince: leader ? undefined : (lastLeader?.until ?? own.roles[0]?.at ?? now),
    commits: overview.commits,
  }
}

function waitingOf({ id, isReporting, history }: MemberState): Waiting[] {
  const { waiting } = history.facts
  return isReporting && waiting ? [{ ...waiting, message: `${id}: ${waiting.message}` }] : []
}

function memberStateOf(
  member: MemberInfo,
  overview: Overview,
  source: ServerHistory,
  now: Time,
): MemberState {
  const history = historyOf(overview, member.id)
  const peer = source.facts.peers?.find(({ id }) => id === member.id)
  const reports = isReporting(history)
  // Only the leader hears a server all the time. The others see no more than a connection.
  const answersPeers =
    peer?.isAnswering === true &&
    (history.at === 0 || (peer.behind !== undefined && now - history.at > PEERS_NOTICE))
  const isAnswering = reports || answersPeers
  const isCutOff = reports && peer?.behind !== undefined && !peer.isAnswering
  const { roles, absences } = pastOf(member.id, history, Object.values(overview.servers))
  const behind = peer?.behind ?? (reports ? behindBy(history, overview.commits) : 0)
  const full = (reports && history.facts.full) || undefined
  const { bytes = 0, took = 0 } = peer?.copied ?? {}
  const of = Math.max(bytes, source.facts.snapshotBytes ?? 0)
  return {
    ...member,
    history,
    roles,
    absences: absences.filter(({ to }) => !isAnswering || to < Infinity),
    isReporting: reports,
    isAnswering,
    isCutOff,
    lostAt: isAnswering ? undefined : absences.find(({ to }) => to === Infinity)?.from,
    behind,
    isBehind: isAnswering && !isGood({ isAnswering, behind, isFull: false }),
    differs: reports && typeof history.facts.differsAt === 'number',
    full,
    copying:
      isAnswering && bytes > 0 ? { bytes, of, left: (took * (of - bytes)) / bytes } : undefined,
    isGood: isGood({ isAnswering: isAnswering && !isCutOff, behind, isFull: full !== undefined }),
  }
}

function lastLeaderAmong(members: readonly MemberState[], now: Time): Situation['lastLeader'] {
  const ends = members.flatMap(({ id, roles, absences }) => {
    const last = roles.findLastIndex(({ role }) => role === 'leader')
    if (last < 0) return []
    const until = roles[last + 1]?.at ?? now
    return [
      {
        id,
        until: absences.find(({ from, to }) => from < until && to > until - 1_000)?.from ?? until,
      },
    ]
  })
  return ends.sort((a, b) => b.until - a.until)[0]
}

/** An estimate for when no leader says it. The applied index may be a second older than the report. */
function behindBy({ at, facts }: ServerHistory, commits: readonly Commits[]): number {
  const lacking = commits.find(({ index }) => index > (facts.appliedIndex ?? Infinity))
  return lacking === undefined ? 0 : Math.max(0, at - lacking.at - REPORT_INTERVAL)
}
