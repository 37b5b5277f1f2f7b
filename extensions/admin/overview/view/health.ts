import { spareServers as countSpare } from 'rxraft/internal'
import type { Health, MarbleView, QuorumView, Sentence } from '../view.ts'
import { isArchiveFailing, lastKnown, withArchive } from './archives.ts'
import { blockedConsumersOf } from './consumers.ts'
import {
  capitalize,
  formatClock,
  formatDuration,
  formatList,
  formatSentence,
  formatWord,
  possessive,
} from './format.ts'
import { processesOf, type MemberState, type Situation } from './members.ts'
import { isJoining, type Outage } from './outages.ts'

/** Headline, sentence and marbles: the first state that holds. */
export function healthOf(situation: Situation, outage: Outage | undefined): Health {
  const { voters, majority, leader, members, source } = situation
  const spareServers = outage ? 0 : spareServersOf(members, source.facts.outgoing)
  const state = (
    level: Health['level'],
    headline: string,
    detail: Sentence,
    caption: string,
  ): Health => ({
    level,
    headline,
    ...withArchive(detail, situation),
    spareServers,
    quorum: quorumOf(situation, caption),
  })

  if (outage?.isOnlyFull) {
    const { cause, detail, caption, isOnlyFull } = outage
    return { ...state('outage', `${cause}. New data is refused.`, detail, caption), isOnlyFull }
  }
  if (outage !== undefined) {
    return state('outage', `${outage.cause}. Writes are refused.`, outage.detail, outage.caption)
  }
  if (isJoining(situation))
    return state('warning', 'This replica is joining.', waitingFor(situation), '')
  if (leader === undefined) {
    return state('warning', 'Electing a leader.', electing(situation), allNeeded(majority))
  }
  const differing = ids(members.filter(({ differs }) => differs))
  if (differing.length > 0) {
    const strong = `Reads and commands fail at ${formatList(differing)}.`
    const detail = [{ strong }, ' Run rxraft compare, then rxraft repair.']
    return state('warning', 'Working. States differ.', detail, '')
  }
  if (CONFLICTS.includes(situation.waiting?.code)) {
    return state('warning', 'Working. Replicas conflict.', waitingFor(situation), '')
  }
  const blocked = blockedConsumersOf(situation).length
  // The next failure would stop writes, which is worse.
  const isWorst = spareServers > 0 || voters.length === 1
  if (blocked > 0 && isWorst) {
    const who = blocked === 1 ? 'A consumer is' : 'Consumers are'
    return state('warning', `Working. ${who} blocked.`, attention(situation), '')
  }
  if (isArchiveFailing(situation) && isWorst)
    return state('warning', 'Working. Backups fail.', attention(situation), '')
  if (voters.length === 1 && members.length > 1) {
    const detail = [{ strong: 'Writes stop if it fails.' }, ` ${moreVoters(situation)}`]
    return state(
      'fine',
      'Healthy. One server votes.',
      [...detail, ' ', ...attention(situation)],
      '',
    )
  }
  if (voters.length === 1) {
    return state('fine', 'Healthy. This is the only server.', attention(situation), '')
  }
  return spareServers === 0
    ? state('warning', 'Working. No server to spare.', attention(situation), allNeeded(majority))
    : state(
        'fine',
        `Healthy. ${capitalize(formatWord(spareServers))} ${spareServers === 1 ? 'server' : 'servers'} to spare.`,
        attention(situation),
        `any ${formatWord(spareServers)} may fail`,
      )
}

/** Fixed members refuse a resize, and replicas undo a promotion. */
function moreVoters({ members, hasReplicas }: Situation): string {
  const command = `rxraft members ${hasReplicas ? 'resize 3' : 'promote for each learner'}`
  const running = members.filter(({ isAnswering }) => isAnswering)
  return running.length > 2 ? `Run ${command}.` : `Add a third server, and run ${command}.`
}

/** Replicas wait for other things during every deploy. */
const CONFLICTS: readonly unknown[] = ['two-clusters', 'duplicate-id']

const waitingFor = ({ waiting }: Situation): Sentence =>
  waiting ? [{ strong: formatSentence(waiting.message) }, ` ${formatSentence(waiting.remedy)}`] : []

/** Instead of the present state, while no server answers. */
export const unreachable = (last: Health | undefined, at: number): Health => ({
  level: 'outage',
  headline: 'No server answers.',
  detail: [
    at === 0 ? 'None has answered yet.' : `Last seen at ${formatClock(at)}.`,
    ' This page keeps trying. Servers that it cannot reach may still be serving.',
    ...(last?.cost === undefined ? [] : [` ${lastKnown(last.cost)}`]),
  ],
  ...(last?.cost !== undefined && { cost: last.cost }),
  spareServers: 0,
  quorum: last?.quorum ?? { needed: [], others: [], isComplete: false, caption: '' },
})

/** How many more servers may fail before writes stop. */
export function spareServersOf(
  members: readonly Pick<MemberState, 'id' | 'isGood' | 'role'>[],
  outgoing: readonly string[] = [],
): number {
  const witnesses = ids(members.filter(({ role }) => role === 'witness'))
  const voters = [...ids(members.filter(({ role }) => role === 'voter')), ...witnesses]
  const good = ids(members.filter(({ isGood }) => isGood))
  return countSpare({ voters, outgoing, witnesses }, (id) => good.includes(id))
}

function quorumOf({ voters, majority, leader }: Situation, caption: string): QuorumView {
  const marbles = voters
    .map(({ id, isGood, role }): MarbleView => ({
      id,
      isLeader: id === leader?.id,
      isGood,
      isWitness: role === 'witness',
    }))
    .sort((a, b) => rank(a) - rank(b))
  return {
    needed: marbles.slice(0, majority),
    others: marbles.slice(majority),
    isComplete: marbles.filter(({ isGood }) => isGood).length >= majority,
    caption,
  }
}

/** The leader comes first, then good servers, then those with data. */
const rank = ({ isLeader, isGood, isWitness }: MarbleView): number =>
  (isLeader ? 0 : 4) + (isGood ? 0 : 2) + (isWitness ? 1 : 0)

const allNeeded = (majority: number): string =>
  ['', 'both are needed'][majority - 1] ?? `all ${formatWord(majority)} are needed`

const ids = (servers: readonly Pick<MemberState, 'id'>[]): string[] => servers.map(({ id }) => id)

function electing({ lastLeader, members, now, leaderlessSince = now }: Situation): Sentence {
  const ago = ` ${formatDuration(now - leaderlessSince)} ago. `
  const rest = 'Clients repeat their writes until there is a new leader.'
  const last = members.find(({ id }) => id === lastLeader?.id)
  if (last === undefined) return [{ strong: 'The servers were started' }, ago + rest]
  const what = last.isAnswering ? 'stopped leading' : 'stopped answering'
  return [{ strong: `${last.id} ${what}` }, ago + rest]
}

function leading({ leader, members, now }: Situation): Sentence {
  const { id, term, since } = leader!
  // Only a leader that reports says since when.
  return members.some((it) => it.id === id && it.history.facts.startedAt !== undefined)
    ? [{ strong: `${id} has led` }, ` for ${formatDuration(now - since)}, in term ${term}.`]
    : [{ strong: `${id} leads` }, ` in term ${term}.`]
}

/** What needs attention, who leads, and what to do. */
function attention(situation: Situation): Sentence {
  const { voters, members, now } = situation
  const down = voters.filter(({ isAnswering }) => !isAnswering)
  const others = members.filter(
    (it) => it.copying ?? (it.isAnswering && !it.isGood && voters.includes(it)),
  )
  const them = down.length === 1 ? 'it' : 'them'
  const blocked = formatList(blockedConsumersOf(situation).map(({ name }) => name))
  const parts = [
    ...(blocked ? [[{ strong: `Commits wait for ${blocked}:` }, ' run rxraft consumers.']] : []),
    ...down.map(({ id, lostAt }): Sentence =>
      lostAt === undefined
        ? [{ strong: `${id} does not answer.` }]
        : [{ strong: `${id} has been down` }, ` for ${formatDuration(now - lostAt)}.`],
    ),
    ...others.map(lagging),
    ...shortOfMemory(situation),
    ...(others.length === 0 ? [leading(situation)] : []),
    ...(down.length === 0
      ? []
      : [[`Start ${formatList(processesOf(down, situation))} again, or replace ${them}.`]]),
    ...(voters.length === 2 && down.length + others.length === 0 ? [[ADD_THIRD]] : []),
    ...(situation.waiting ? [waitingFor(situation)] : []),
  ]
  return parts.flatMap((part, i) => (i === 0 ? part : [' ', ...part]))
}

function shortOfMemory({ members }: Situation): Sentence[] {
  const short = ids(members.filter((it) => it.isReporting && it.history.facts.memory?.isHigh))
  if (short.length === 0) return []
  const strong = `${formatList(short)} ${short.length === 1 ? 'is' : 'are'} short of memory.`
  return [[{ strong }, ' The log says what takes it.']]
}

const ADD_THIRD = 'Add a third server, and any one may fail.'

function lagging(member: MemberState): Sentence {
  const { id, full, isCutOff, copying, behind } = member
  if (full) return [{ strong: `${possessive(id)} disk is full.` }, ' Make room on it.']
  if (isCutOff) return [{ strong: `${id} has no contact` }, ' with the leader.']
  if (copying)
    return [{ strong: `${id} is joining` }, `, and ready in about ${formatDuration(copying.left)}.`]
  return [
    { strong: `${id} is ${formatDuration(behind)} behind` },
    hasSlowDisk(member) ? ', because its disk is slow.' : '.',
  ]
}

/** Milliseconds of a median disk write from which on a disk is slow. */
const SLOW_DISK = 100

export const hasSlowDisk = ({ history }: MemberState): boolean =>
  (history.facts.diskWrite ?? 0) >= SLOW_DISK
