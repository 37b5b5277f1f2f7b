/** The findings of a run. */
export interface Evidence {
  /** A sentence for each violation. */
  readonly problems: readonly string[]
  /** A sentence for each check that could not decide. */
  readonly doubts: readonly string[]
  readonly operations: number
  readonly acknowledged: number
  /** Writes that a retry found already done. */
  readonly replayed: number
  /** Writes that took effect through the balancer. */
  readonly balanced: number
  /** Bounded reads that succeeded. */
  readonly bounded: number
  /** Keys that were seen to expire. */
  readonly expired: number
  /** Initial members without data. */
  readonly witnesses: number
  readonly leaderChanges: number
  /** Committed configurations after the first. */
  readonly memberChanges: number
}

export type Verdict = 'clean' | 'wrong' | 'not tested'

/** A run without a new leader, or without an acknowledged write on each path, proves nothing. */
export function verdictOf({
  problems,
  doubts,
  acknowledged,
  balanced,
  leaderChanges,
}: Evidence): Verdict {
  if (problems.length > 0) return 'wrong'
  if (doubts.length > 0 || acknowledged === 0 || balanced === 0 || leaderChanges === 0)
    return 'not tested'
  return 'clean'
}

/** Returns the worst verdict. */
export function worst(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes('wrong')) return 'wrong'
  return verdicts.length === 0 || verdicts.includes('not tested') ? 'not tested' : 'clean'
}

export const exitCodes: Readonly<Record<Verdict, number>> = { clean: 0, wrong: 1, 'not tested': 2 }
