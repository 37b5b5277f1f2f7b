import type { Time } from '../report.ts'
import type { LineView } from '../view.ts'
import { formatClock, formatCount, shortId } from './format.ts'
import type { MemberState, Situation } from './members.ts'

type Span = LineView['spans'][number]

/** Milliseconds without an answer after which a server counts as down. */
export const DOWN = 1_000

export function lineOf(member: MemberState, situation: Situation): LineView {
  const { history, absences, lostAt, behind, isBehind } = member
  const appliedUntil = lostAt ?? situation.now - (isBehind ? behind : 0)
  const text = noteOf(member, situation)
  return {
    spans: spansOf(member, situation),
    appliedUntil,
    marks: [
      ...history.events.flatMap(({ at, type }) =>
        type === 'started' || type === 'snapshot' ? [{ at, type }] : [],
      ),
      ...absences.map(
        ({ from, wasStopped }) => ({ at: from, type: wasStopped ? 'stopped' : 'lost' }) as const,
      ),
    ],
    note: text === undefined ? undefined : { at: appliedUntil, text },
  }
}

function noteOf(member: MemberState, { now, source, hasMajority }: Situation): string | undefined {
  const { id, role, absences, lostAt, isBehind } = member
  if (isBehind && role !== 'learner') {
    const left = source.facts.peers?.find((peer) => peer.id === id)?.lag ?? 0
    return left > 0 ? `${formatCount(left)} ${left === 1 ? 'entry' : 'entries'} to go` : undefined
  }
  if (lostAt === undefined || now - lostAt < DOWN) return undefined
  const what = absences.at(-1)?.wasStopped ? 'was stopped' : 'stopped answering'
  return hasMajority ? `${shortId(id)} ${what}` : `${what} at ${formatClock(lostAt)}`
}

function spansOf(
  { roles, absences }: MemberState,
  { now, leaderlessSince = now }: Situation,
): Span[] {
  const spans = roles.flatMap(({ at, role, term, leader }, i): Span[] => {
    const kind = role === 'leader' ? 'leader' : leader === undefined ? 'leaderless' : 'follower'
    const to = roles[i + 1]?.at ?? now
    // Followers notice late that their leader has gone.
    const until = Math.max(at, Math.min(to, leaderlessSince))
    return [
      { from: at, to: until, role: kind, term },
      { from: until, to, role: 'leaderless', term },
    ]
  })
  return absences.reduce(
    (rest, { from, to }) => rest.flatMap(without(from, to)),
    spans.filter(lasts),
  )
}

const lasts = ({ from, to }: Span): boolean => from < to

const without =
  (from: Time, to: Time) =>
  (span: Span): Span[] =>
    [
      { ...span, to: Math.min(span.to, from) },
      { ...span, from: Math.max(span.from, to) },
    ].filter(lasts)
