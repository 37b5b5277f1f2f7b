import type { ClientCounts } from 'rxraft'
import { formatCount } from './format.ts'
import type { MemberState } from './members.ts'

type Member = Pick<MemberState, 'history' | 'isReporting'>

const countsOf = ({ history, isReporting }: Member) =>
  isReporting ? history.facts.clients : undefined

const sum = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0)

const refusalsIn = ({ refused }: ClientCounts): number => sum(Object.values(refused))

/** The facts in the row of a server. One without clients and refusals has none. */
export function clientFactsOf(member: Member): readonly (readonly [string, string])[] {
  const counts = countsOf(member)
  if (!counts || counts.connected + refusalsIn(counts) === 0) return []
  const reasons = Object.entries(counts.refused)
    .filter(([, count]) => count > 0)
    .map(([name, count]) => `${name.replace(/[A-Z]/g, ' $&').toLowerCase()}: ${formatCount(count)}`)
  return [
    ['Connected clients', formatCount(counts.connected)],
    ['Live queries', formatCount(counts.liveQueries)],
    ['Refused', reasons.join(', ') || 'none'],
  ]
}

/** Such as `12 client connections`, with `at least` if a server that runs does not tell its count. */
export function clientTotalsOf(members: readonly MemberState[]): readonly string[] {
  const known = members.flatMap((member) => countsOf(member) ?? [])
  const isPartial = members.some((member) => member.isAnswering && !countsOf(member))
  const total = (read: (counts: ClientCounts) => number, one: string, many: string) => {
    const count = sum(known.map(read))
    if (count === 0) return []
    return [`${isPartial ? 'at least ' : ''}${formatCount(count)} ${count === 1 ? one : many}`]
  }
  return [
    ...total(({ connected }) => connected, 'client connection', 'client connections'),
    ...total(({ liveQueries }) => liveQueries, 'live query', 'live queries'),
    ...total(refusalsIn, 'refused connection', 'refused connections'),
  ]
}
