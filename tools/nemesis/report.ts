import { effectUnits } from './faults/index.ts'
import type { Kind } from './kinds.ts'
import type { Tally } from './tally.ts'
import type { Evidence, Verdict } from './verdict.ts'

/** Number of problems to print in full. */
const SHOWN = 20

/** Formats the result of a run for people. */
export function report(title: string, verdict: Verdict, evidence: Evidence, tally: Tally): string {
  const { problems, doubts, operations, acknowledged, leaderChanges, memberChanges } = evidence
  const { replayed, balanced, bounded, expired, witnesses } = evidence
  const faults = Object.entries(tally).map(([kind, { started, effective, effects: n }]) => {
    const unit = effectUnits[kind as Kind]
    return `  ${kind.padEnd(14)}${pad(effective)} of ${pad(started)} had an effect: ${pad(n)} ${unit}`
  })
  const more = problems.length > SHOWN ? [`  and ${problems.length - SHOWN} more`] : []
  return [
    `${title}: ${verdict}`,
    `  ${operations} operations, ${acknowledged} acknowledged, ${replayed} of them after a retry`,
    `  ${bounded} bounded reads, ${expired} expired keys, ${witnesses} witnesses`,
    `  ${leaderChanges} leader changes, ${memberChanges} membership changes`,
    `  ${balanced} writes through the balancer`,
    ...faults,
    ...problems.slice(0, SHOWN).map((problem) => `  WRONG: ${problem}`),
    ...more,
    ...doubts.map((doubt) => `  undecided: ${doubt}`),
  ].join('\n')
}

const pad = (n: number): string => String(n).padStart(6)

/** Formats the result of all runs as one line of JSON, with the number of effective faults of each kind. */
export function line(verdict: Verdict, evidences: readonly Evidence[], tally: Tally): string {
  const total = (of: (evidence: Evidence) => number): number =>
    evidences.reduce((sum, evidence) => sum + of(evidence), 0)
  return JSON.stringify({
    verdict,
    operations: total(({ operations }) => operations),
    acknowledged: total(({ acknowledged }) => acknowledged),
    replayed: total(({ replayed }) => replayed),
    bounded: total(({ bounded }) => bounded),
    expired: total(({ expired }) => expired),
    witnesses: total(({ witnesses }) => witnesses),
    leaderChanges: total(({ leaderChanges }) => leaderChanges),
    memberChanges: total(({ memberChanges }) => memberChanges),
    faults: Object.fromEntries(
      Object.entries(tally).map(([kind, { effective }]) => [kind, effective]),
    ),
  })
}
