import type { NodeId } from 'rxraft'
import type { ServerEvent, Time } from '../report.ts'
import type { ElectionView, EventView, LeaderChangeView, Sentence } from '../view.ts'
import { formatList, formatTaken, possessive, shortId } from './format.ts'
import { limitName } from './outages.ts'
import { hasSlowDisk } from './health.ts'
import { isNear, memberEventsOf, TOGETHER } from './memberEvents.ts'
import type { MemberState, Situation } from './members.ts'

/** Events that both ends of a connection report. */
const SHARED = ['peerLost', 'peerFound']

/** What happened, newest first. */
export function eventsOf(
  situation: Situation,
  election: ElectionView | undefined,
): readonly EventView[] {
  const all = situation.members.flatMap((member) => [
    ...absencesOf(member, situation),
    ...member.history.events.flatMap((event): EventView[] => {
      const text =
        'peer' in event
          ? aboutPeer(event, member, situation)
          : aboutItself(event, member, situation)
      return text
        ? [{ at: event.at, name: event.type === 'notice' ? event.code : event.type, text }]
        : []
    }),
  ])
  all.push(...startsOf(situation), ...memberEventsOf(situation))
  if (election !== undefined) {
    const { at, candidate, term } = election
    all.push({
      at,
      name: 'campaigns',
      text: [{ strong: `${candidate} asks for votes` }, `, for term ${term}`],
    })
  }
  const lastAt = new Map<string, Time>()
  const isFirst = ({ at, name, text }: EventView): boolean => {
    if (!SHARED.includes(name)) return true
    const key = JSON.stringify(text)
    const isRepeated = isNear(at, lastAt.get(key) ?? -Infinity)
    if (!isRepeated) lastAt.set(key, at)
    return !isRepeated
  }
  return all
    .sort((a, b) => a.at - b.at)
    .filter(isFirst)
    .map((event) => ({ ...event, text: withShortIds(event.text) }))
    .reverse()
}

const withShortIds = (sentence: Sentence): Sentence =>
  sentence.map((it) => (typeof it === 'string' ? shortId(it) : { strong: shortId(it.strong) }))

const isAbsent = ({ absences }: MemberState, at: Time, margin = 0): boolean =>
  absences.some(({ from, to }) => from - margin <= at && at < to + margin)

const startsNear = ({ history }: MemberState, at: Time): boolean =>
  history.events.some((event) => event.type === 'started' && isNear(event.at, at))

const absencesOf = (member: MemberState, { voters, majority }: Situation): EventView[] =>
  member.absences.flatMap(({ from, to, wasStopped }) => {
    const { id } = member
    const left = voters.filter((voter) => !isAbsent(voter, from)).length
    const cost = left === majority - 1 && voters.includes(member) ? ': no majority is left' : ''
    const what = wasStopped ? `${id} was stopped` : { strong: `${id} stopped answering` }
    const begin = { at: from, name: wasStopped ? 'stopped' : 'lost', text: [what, cost] }
    if (to === Infinity || startsNear(member, to)) return [begin]
    return [begin, { at: to, name: 'found', text: [`${id} answers again`] }]
  })

/** Servers that start together share one line. */
function startsOf({ members }: Situation): EventView[] {
  const starts = members
    .flatMap(({ id, history }) =>
      history.events.flatMap((it) => (it.type === 'started' ? [{ ...it, id }] : [])),
    )
    .sort((a, b) => a.at - b.at)
  const groups: { at: Time; version: string; ids: NodeId[] }[] = []
  for (const { at, version, id } of starts) {
    const last = groups.at(-1)
    if (last && isNear(last.at, at) && !last.ids.includes(id)) last.ids.push(id)
    else groups.push({ at, version, ids: [id] })
  }
  return groups.map(({ at, version, ids }) => {
    const what = ids.length === 1 ? `was started, as version ${version}` : 'were started'
    return { at, name: 'started', text: [`${formatList(ids.sort())} ${what}`] }
  })
}

type PeerEvent = Extract<ServerEvent, { peer: NodeId }>

function aboutItself(
  event: Exclude<ServerEvent, PeerEvent>,
  { id, history }: MemberState,
  { members }: Situation,
): Sentence | undefined {
  switch (event.type) {
    case 'leads': {
      const { term, from, votes } = event
      const voted = votes.length === 0 ? '' : `: ${formatList(votes)} voted for it`
      return [{ strong: `${id} leads in term ${term}` }, from ? `: ${from} handed over` : voted]
    }
    case 'snapshot':
      // Under load there are so many that they would hide everything else.
      if (event !== history.events.findLast(({ type }) => type === 'snapshot')) return undefined
      return [`${id} took a snapshot, in ${formatTaken(event.took)}`]
    case 'full':
      if (event.full === null) return [`${id} has room again`]
      return [
        {
          strong:
            event.full === 'disk'
              ? `${possessive(id)} disk is full`
              : `${id} has reached ${limitName(event.full)}`,
        },
      ]
    case 'notice':
      // The changes themselves are events.
      if (event.code === 'members-healed') return undefined
      // Each server fails to connect to one that is down.
      if (members.some((it) => it.id === event.about && isAbsent(it, event.at))) return undefined
      return event.level === 'warn' || event.level === 'error'
        ? [`${id}: `, { strong: event.level }, `: ${event.message}`]
        : [`${id}: ${event.message}`]
    case 'started':
    case 'stopped':
      return undefined
  }
}

function aboutPeer(
  event: PeerEvent,
  by: MemberState,
  { members }: Situation,
): Sentence | undefined {
  const { peer, at } = event
  const other = members.find(({ id }) => id === peer)
  switch (event.type) {
    case 'peerLost':
    case 'peerFound': {
      const lost = by.history.events.findLast(
        (it) => it.type === 'peerLost' && it.peer === peer && it.at <= at,
      )
      if (!lost || !other || [by, other].some((it) => isAbsent(it, lost.at, TOGETHER)))
        return undefined
      const both = formatList([by.id, peer].sort())
      return [event === lost ? { strong: `${both} lost contact` } : `${both} have contact again`]
    }
    case 'peerBehind':
      if (other?.copying) return undefined
      return [
        { strong: `${peer} falls behind` },
        other && hasSlowDisk(other) ? ': its disk is slow' : '',
      ]
    case 'peerInStep':
      return [`${peer} is in step again`]
    case 'joined':
    case 'changed':
    case 'removed':
      return undefined
  }
}

/** Elections and transfers that made a leader, oldest first. */
export const changesOfLeader = ({ members }: Situation): readonly LeaderChangeView[] =>
  members
    .flatMap(({ id, history }) =>
      history.events.flatMap((event) => (event.type === 'leads' ? [changeBy(id, event)] : [])),
    )
    .sort((a, b) => a.at - b.at)

const changeBy = (
  leader: NodeId,
  { at, term, votes, took, from }: ServerEvent & { readonly type: 'leads' },
): LeaderChangeView => ({
  at,
  term,
  leader,
  voters: votes,
  text: shortId(
    from === undefined
      ? `${leader} leads in term ${term}, elected in ${formatTaken(took)}`
      : `${from} hands over to ${leader}, in ${formatTaken(took)}`,
  ),
})
