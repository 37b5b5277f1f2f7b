import type { Commits, Time } from '../report.ts'
import type { CommitsView, WriteView } from '../view.ts'
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatMillis,
  possessive,
  shortId,
} from './format.ts'
import type { Situation } from './members.ts'

const MINUTE = 60_000

/** Number of whole seconds of which the headline shows the mean. */
const RATE_SECONDS = 3

/** Milliseconds that the report of a second may take. */
const REPORT_DELAY = 300

export function commitsViewOf({ commits, now, leader, source }: Situation): CommitsView {
  const inMinute = commits.filter(({ at }) => at > now - MINUTE)
  const count = sum(inMinute, 'count')
  const last = commits.at(-1)
  const age = last && formatDuration(now - last.at)
  const seconds = secondsOf(commits)
  if (count < 60) {
    const single = inMinute.flatMap(({ at, term, count: length, keys }) =>
      Array.from({ length }, (_, i) => ({ at, term, key: keys?.[i] ?? '' })),
    )
    const detail = age === undefined ? 'none lately' : `the last one ${age} ago`
    return { seconds, single, headline: `${count} in the last minute`, detail }
  }
  // Leave out a second whose report is still on its way.
  const reported = Math.max(source.at - REPORT_DELAY, Math.min(now, last!.at + 1_000))
  const end = Math.floor(reported / 1_000) * 1_000
  const recent = leader
    ? inMinute.filter(({ at }) => at < end && at >= end - RATE_SECONDS * 1_000)
    : []
  return {
    seconds,
    single: undefined,
    headline: `${formatCount(Math.ceil(sum(recent, 'count') / RATE_SECONDS))} a second`,
    detail:
      recent.length === 0
        ? `none for ${age}`
        : `${formatBytes(sum(recent, 'bytes') / RATE_SECONDS)} a second`,
  }
}

const sum = (commits: readonly Commits[], field: 'count' | 'bytes'): number =>
  commits.reduce((total, it) => total + it[field], 0)

/** Adds up what belongs to the same second. */
function secondsOf(commits: readonly Commits[]): CommitsView['seconds'] {
  const seconds = new Map<Time, CommitsView['seconds'][number]>()
  for (const { at, count, bytes, term } of commits) {
    const second = Math.floor(at / 1_000) * 1_000
    const known = seconds.get(second)
    seconds.set(second, {
      at: second,
      term,
      count: count + (known?.count ?? 0),
      bytes: bytes + (known?.bytes ?? 0),
    })
  }
  return [...seconds.values()]
}

/** How long a write takes. The leader measures it. */
export function writeViewOf({ leader, voters, majority }: Situation): WriteView | undefined {
  const leading = voters.find(({ id }) => id === leader?.id)
  const write = leading?.history.facts.write
  if (leading === undefined || !write) return undefined
  const { queue, disk, peers, commit, apply, slow } = write
  const step = (name: string, from: number, to: number) => ({
    name,
    from,
    to,
    isNeeded: true,
    text: formatMillis(to - from),
  })
  const acked = new Map(Object.entries(peers))
  const copies = [
    step(`${possessive(shortId(leading.id))} disk`, queue, queue + disk),
    ...voters.flatMap(({ id, isAnswering, isBehind, behind }) => {
      const ms = isBehind ? behind : acked.get(id)
      return isAnswering && ms !== undefined
        ? [step(`${shortId(id)} has it`, queue, Math.max(queue, ms))]
        : []
    }),
  ]
  // The commit waits for the fastest majority.
  const needed = [...copies].sort((a, b) => a.to - b.to).slice(0, majority)
  return {
    headline: `A write takes ${formatMillis(commit + apply)}`,
    detail: `Half of them take less. 99 of 100 take less than ${formatMillis(slow)}.`,
    committedAfter: commit,
    steps: [
      step('waits', 0, queue),
      ...copies.map((copy) => ({ ...copy, isNeeded: needed.includes(copy) })),
      step('applied, answered', commit, commit + apply),
    ],
  }
}
