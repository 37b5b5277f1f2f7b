import type { CellView, MeterView, ServerView } from '../view.ts'
import type { Shortage, Usage } from '../report.ts'
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatMillis,
  formatShareOf,
  roleName,
  shortId,
} from './format.ts'
import { clientFactsOf } from './clients.ts'
import { hasSlowDisk } from './health.ts'
import { DOWN, lineOf } from './lines.ts'
import type { MemberState, Situation } from './members.ts'

/** Share of the disk from which on an operator should make room. */
const NEARLY_FULL = 0.9

export function serverViewOf(member: MemberState, situation: Situation): ServerView {
  const { id, role: kind, copying, http } = member
  const state = stateOf(member, situation)
  return {
    id,
    kind,
    state,
    label: labelOf(kind, state, situation),
    line: lineOf(member, situation),
    behind: behindCell(member, situation),
    diskWrite: diskWriteCell(member),
    diskUsed: diskCell(member),
    memoryUsed: memoryCell(member),
    joining: copying && joiningOf(copying.bytes, copying.of),
    facts: factsOf(member, situation),
    http,
  }
}

const fine = (text: string): CellView => ({ text, level: 'fine' })
const BLANK = fine('')

function stateOf(
  { id, isAnswering, isCutOff, copying, history }: MemberState,
  { leader, hasMajority }: Situation,
): ServerView['state'] {
  if (!isAnswering) return 'silent'
  if (copying) return 'joins'
  if (id === leader?.id) return 'leads'
  if (leader !== undefined) return isCutOff ? 'leaderless' : 'follows'
  return hasMajority && history.roles.at(-1)?.role === 'candidate' ? 'campaigns' : 'leaderless'
}

function labelOf(
  kind: ServerView['kind'],
  state: ServerView['state'],
  { hasReplicas }: Situation,
): string {
  if (state === 'follows' && kind === 'witness') return 'witness, no data'
  if (state === 'follows' && kind === 'learner') return `${roleName(kind, hasReplicas)}, no vote`
  return LABELS[state]
}

const LABELS = {
  leads: 'leads',
  follows: 'follows',
  campaigns: 'asks for votes',
  leaderless: 'has no leader',
  joins: 'joins',
  silent: 'no answer',
} as const

function behindCell(member: MemberState, { leader, voters, now }: Situation): CellView {
  const { id, isAnswering, lostAt = now, behind, isBehind, isCutOff, copying, role } = member
  if (!isAnswering) {
    const text = now - lostAt < DOWN ? 'no answer' : `down, ${formatDuration(now - lostAt)}`
    return { text, level: 'outage' }
  }
  if (member.differs) return { text: 'differs', level: 'outage' }
  if (id === leader?.id) return BLANK
  if (leader === undefined && voters.filter((voter) => voter.isAnswering).length === 1)
    return fine(voters.length === 1 ? '' : 'alone')
  if (isCutOff) return { text: 'no contact', level: 'warning' }
  if (copying) return fine(`${formatDuration(copying.left)} left`)
  if (!isBehind) return fine('in step')
  return { text: formatDuration(behind), level: role === 'learner' ? 'fine' : 'warning' }
}

function diskWriteCell(member: MemberState): CellView {
  const { diskWrite } = member.history.facts
  if (member.full === 'disk') return fine('refused')
  if (!member.isReporting || diskWrite === undefined) return BLANK
  return { text: formatMillis(diskWrite), level: hasSlowDisk(member) ? 'warning' : 'fine' }
}

const FULL: MeterView = { text: 'full', level: 'outage', share: 1 }

function diskCell({ history, full, isReporting }: MemberState): MeterView | undefined {
  const { disk } = history.facts
  if (full === 'disk' || full === '--max-disk') return FULL
  return isReporting && disk ? meterOf(disk, disk.used >= NEARLY_FULL * disk.limit) : undefined
}

const OF_MEMORY: readonly (Shortage | undefined)[] = [
  'memory',
  '--max-memory',
  '--max-old-space-size',
]

function memoryCell({ history, full, isReporting }: MemberState): MeterView | undefined {
  const { memory } = history.facts
  if (OF_MEMORY.includes(full)) return FULL
  return isReporting && memory ? meterOf(memory, memory.isHigh === true) : undefined
}

function meterOf({ used, limit }: Usage, isHigh: boolean): MeterView | undefined {
  if (limit === 0) return undefined
  const share = Math.min(1, used / limit)
  return { text: `${Math.round(100 * share)} %`, level: isHigh ? 'warning' : 'fine', share }
}

function joiningOf(used: number, limit: number): ServerView['joining'] {
  const share = used / limit
  return {
    share,
    text: `${Math.round(100 * share)} %: ${formatShareOf(used, limit)} copied`,
  }
}

function factsOf({ history, isAnswering, ...member }: MemberState, { now }: Situation) {
  const { appliedIndex, snapshotAt, version, startedAt, memory, disk, eventLoopDelay } =
    history.facts
  const runs = startedAt === undefined ? '' : `, for ${formatDuration(now - startedAt)}`
  const all: readonly (readonly [string, string | undefined])[] = [
    ['Id', shortId(member.id) === member.id ? undefined : member.id],
    ['Applied', appliedIndex === undefined ? undefined : formatCount(appliedIndex)],
    ['Last answer', history.at === 0 ? undefined : `${formatDuration(now - history.at)} ago`],
    ['Last snapshot', snapshotAt ? `${formatDuration(now - snapshotAt)} ago` : undefined],
    ['Running', member.isReporting && version !== undefined ? `${version}${runs}` : undefined],
    ['Peers', member.peer],
    ['Clients', member.http?.replace(/^https?:\/\//, '')],
    ...clientFactsOf({ history, ...member }),
    ['Memory', memory && formatUsage(memory)],
    [
      'Event loop',
      eventLoopDelay === undefined ? undefined : `${Math.round(eventLoopDelay)} ms late`,
    ],
    ['Disk', disk && formatUsage(disk)],
    [
      'Reports',
      isAnswering && !member.isReporting
        ? `none: ${member.http ? 'check its HTTP address' : 'it does not call admin()'}`
        : undefined,
    ],
  ]
  return all.filter((fact): fact is readonly [string, string] => fact[1] !== undefined)
}

const formatUsage = ({ used, limit }: Usage): string =>
  limit === 0 ? formatBytes(used) : formatShareOf(used, limit)
