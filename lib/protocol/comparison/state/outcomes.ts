import type { Index } from '../../types.ts'

/** Which commands have failed on a server. Snapshots and notes contain these fields: do not rename them. */
export interface Outcomes {
  /** Nothing is known up to this entry: a snapshot of an earlier version covers it. */
  readonly since: Index
  /** `digest` stands for the failures up to this entry. */
  readonly base: Index
  readonly digest: number
  /** The failed entries after `base`, ascending. */
  readonly failed: readonly Index[]
}

/** Failures that a server can name one by one. */
const MAX_LISTED = 4096

export const outcomesSince = (since: Index): Outcomes => ({
  since,
  base: since,
  digest: 0,
  failed: [],
})

export const NO_OUTCOMES = outcomesSince(0)

export function addFailures(outcomes: Outcomes, added: readonly Index[]): Outcomes {
  if (added.length === 0) return outcomes
  const failed = outcomes.failed.concat(added)
  return outcomesAfter({ ...outcomes, failed }, failed.at(-MAX_LISTED - 1) ?? 0)
}

/** Moves the failures up to `index` from the list into the digest. */
export function outcomesAfter(outcomes: Outcomes, index: Index): Outcomes {
  const { since, base, failed } = outcomes
  if (index <= base) return outcomes
  let { digest } = outcomes
  let count = 0
  for (; count < failed.length && failed[count]! <= index; count++) {
    digest = (digest + hashOf(failed[count]!)) >>> 0
  }
  return { since, base: index, digest, failed: failed.slice(count) }
}

/** Scatters neighbouring indexes, so that different sets have different sums. A part of the format. */
function hashOf(index: Index): number {
  let hash = index ^ Math.imul(index / 2 ** 32, 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return hash ^ (hash >>> 16)
}

/** The first entry that only one of two lists has; `Infinity` if they are equal. */
export function firstMismatch(own: readonly Index[], other: readonly Index[]): Index {
  let at = 0
  while (at < own.length && own[at] === other[at]) at++
  return Math.min(own[at] ?? Infinity, other[at] ?? Infinity)
}
