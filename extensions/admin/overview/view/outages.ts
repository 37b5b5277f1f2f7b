import type { Shortage } from '../report.ts'
import type { RemediesView, Sentence } from '../view.ts'
import { capitalize, formatList, formatSentence, formatWord, possessive } from './format.ts'
import { processesOf, type MemberState, type Situation } from './members.ts'

/** Why writes are refused, and what to do. */
export interface Outage {
  readonly cause: string
  readonly detail: Sentence
  readonly caption: string
  readonly remedies: RemediesView
  /** Commands that add no data still commit. */
  readonly isOnlyFull?: true
}

/** Milliseconds without a leader after which something is wrong. */
const ELECTION_LIMIT = 5_000

/** A new replica knows too little to judge its cluster, which has a leader. */
export const isJoining = ({ leader, waiting }: Situation): boolean =>
  leader === undefined && (waiting?.code === 'joining' || waiting?.code === 'catching-up')

/** The first outage that holds. */
export const outageOf = (situation: Situation): Outage | undefined =>
  isJoining(situation)
    ? undefined
    : (replicaWaits(situation) ??
      allDiffer(situation) ??
      noMajority(situation) ??
      disksFull(situation) ??
      noLeader(situation) ??
      limitReached(situation))

const ids = (servers: readonly MemberState[]): string[] => servers.map(({ id }) => id)

/** A replica knows best why it has no leader, or no cluster yet. */
function replicaWaits({ waiting, leader, voters, hasMajority }: Situation): Outage | undefined {
  if (waiting === undefined || leader !== undefined || hasMajority) return undefined
  return {
    cause: voters.length === 0 ? 'No cluster yet' : 'No majority',
    detail: [{ strong: formatSentence(waiting.message) }, ` ${formatSentence(waiting.remedy)}`],
    caption: '',
    remedies: {
      detail: 'The replicas keep trying.',
      steps: [{ text: formatSentence(waiting.remedy) }],
    },
  }
}

function allDiffer({ members }: Situation): Outage | undefined {
  const serving = members.filter(({ isAnswering, role }) => isAnswering && role !== 'witness')
  if (serving.length === 0 || serving.some(({ differs }) => !differs)) return undefined
  return {
    cause: 'States differ',
    detail: [{ strong: 'No state has a majority.' }, ' Choose the server whose state is right.'],
    caption: '',
    remedies: {
      detail: 'First correct the code that made them differ.',
      steps: [
        { text: 'Give each other server that state.', command: 'rxraft repair ID --from ID' },
      ],
    },
  }
}

function noMajority(situation: Situation): Outage | undefined {
  const { source, voters, members, majority, hasMajority } = situation
  if (hasMajority || voters.length === 0) return undefined
  const answering = ids(voters.filter(({ isAnswering }) => isAnswering))
  const silent = processesOf(
    voters.filter(({ isAnswering }) => !isAnswering),
    situation,
  )
  const missing = majority - answering.length
  const start = `Start ${someOf(silent, missing)} again`
  const who =
    answering.length === 0
      ? 'No voter answers'
      : `Only ${formatList(answering)} ${answering.length === 1 ? 'answers' : 'answer'}`
  const [survivor] = members
    .filter(({ isAnswering, role }) => isAnswering && role !== 'witness')
    .sort((a, b) => (b.history.facts.appliedIndex ?? 0) - (a.history.facts.appliedIndex ?? 0))
  const restart = {
    text: `${start}, ${silent.length > 1 ? 'each ' : ''}with its own disk. The cluster goes on by itself.`,
    ...(!source.facts.host && { command: 'systemctl start rxraft' }),
  }
  return {
    cause: 'No majority',
    detail: [
      `${who}, and ${majority} of ${voters.length} must agree. `,
      { strong: `${start}.` },
      ' Stale reads still work.',
    ],
    caption: `${formatWord(missing)} more ${missing === 1 ? 'is' : 'are'} needed`,
    remedies: {
      detail: 'One of these is enough.',
      steps: survivor ? [restart, recoverFrom(survivor, silent.length)] : [restart],
    },
  }
}

function recoverFrom({ id, history }: MemberState, lost: number): RemediesView['steps'][number] {
  const { data = 'DIR', cluster = 'rxraft' } = history.facts
  const disks = ['its disk is', 'both disks are'][lost - 1] ?? 'their disks are'
  return {
    text: `If ${disks} lost for good, make a new cluster from ${id}. This tells first what may be missing.`,
    command: `rxraft recover --data ${shellWord(data)} --unsafe-new-cluster ${shellWord(`${cluster}-2`)} …`,
  }
}

const shellWord = (text: string): string =>
  /^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

/** Such as `b or c`, `b and c`, or `two of b, c and d`. */
function someOf(names: readonly string[], count: number): string {
  if (count === 1) return formatList(names, 'or')
  return count === names.length ? formatList(names) : `${formatWord(count)} of ${formatList(names)}`
}

function disksFull({ source, voters, majority, leader }: Situation): Outage | undefined {
  const full = ids(voters.filter((voter) => voter.full === 'disk'))
  const needed = majority - voters.filter(({ isAnswering }) => isAnswering).length + full.length
  if (needed <= 0 || full.length === 0) return undefined
  const count = formatWord(needed)
  const disks =
    full.length === voters.length && needed < full.length
      ? `${count} of the ${formatWord(full.length)} disks`
      : someOf(full, needed)
  const first =
    leader && full.length > 1 && full.includes(leader.id) ? `, ${possessive(leader.id)} first` : ''
  return {
    cause: 'Disks full',
    detail: [
      { strong: `Make room on ${count} ${needed === 1 ? 'server' : 'servers'},` },
      ' and writes go on by themselves. Reads still work.',
    ],
    caption: `${count} ${needed === 1 ? 'needs' : 'need'} room`,
    remedies: {
      detail: 'Nothing has to be started again.',
      steps: [
        { text: `Make room on ${disks}${first}. Writes then go on by themselves.` },
        {
          text: `If you keep old log files (${source.facts.host ? 'keepSegments' : '--keep-segments'}), move them to another disk.`,
        },
      ],
    },
  }
}

function noLeader({ voters, source, now, leaderlessSince = now }: Situation): Outage | undefined {
  // An election can only begin once a majority is back.
  const returns = voters.map(
    ({ history, absences }) => absences.at(-1)?.to ?? history.facts.startedAt ?? 0,
  )
  const since = Math.max(leaderlessSince, ...returns.filter((at) => at <= now))
  if (now - since < ELECTION_LIMIT) return undefined
  return {
    cause: 'No leader',
    detail: [
      { strong: 'No server can win.' },
      ' Check the network between them, and look for peer-refused in their logs.',
    ],
    caption: '',
    remedies: {
      detail: `${capitalize(source.facts.whyNoLeader ?? 'no leader')}.`,
      steps: [
        {
          text: `Let the servers reach each other at their ${source.facts.host ? 'listen' : '--listen'} ports.`,
        },
        {
          text: `If disks or the network are slow, remove ${source.facts.host ? 'electionTimeout' : '--election-timeout'}: only the default grows.`,
        },
      ],
    },
  }
}

/** The store refuses puts while any server is at a limit, and an application new data while a voter is. */
function limitReached(situation: Situation): Outage | undefined {
  const { members, source } = situation
  const isStore = !source.facts.host
  const counted = members.filter(({ role }) => isStore || role === 'voter' || role === 'leaving')
  const limit = counted.find(({ full }) => full !== undefined && full !== 'disk')?.full
  if (limit === undefined) return undefined
  const full = processesOf(
    counted.filter((member) => member.full === limit),
    situation,
  )
  const names = formatList(full)
  const data = isStore ? 'keys' : 'data'
  return {
    cause: 'Limit reached',
    isOnlyFull: true,
    detail: [
      { strong: `${names} ${full.length === 1 ? 'has' : 'have'} reached ${limitName(limit)}.` },
      ` Delete ${data}, or raise the limit. Reads, deletes and workers still work.`,
    ],
    caption: `${formatWord(full.length)} ${full.length === 1 ? 'needs' : 'need'} room`,
    remedies: {
      detail: 'One of these is enough.',
      steps: [
        { text: `Delete ${data}, or let workers finish their jobs. The refusals then end.` },
        { text: `Start ${names} again with ${moreOf(limit)}, one server at a time.` },
      ],
    },
  }
}

/** Such as `--max-disk`, or `the limit of memory`. */
export const limitName = (limit: Shortage): string =>
  limit.startsWith('--') ? limit : `the limit of ${limit}`

const moreOf = (limit: Shortage): string =>
  limit.startsWith('--') ? `a higher ${limit}` : limit === 'memory' ? 'more memory' : 'more space'
