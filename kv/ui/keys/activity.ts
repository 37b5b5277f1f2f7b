import type { KeyChange } from './listing.ts'

export const MINUTE = 60_000

/** With more changes in a minute, the page draws a bar for each second and no marbles. */
export const MAX_MARBLES = 30

export const KINDS = ['written', 'deleted', 'expired'] as const

export type Kind = (typeof KINDS)[number]

/** Recent changes. The size does not depend on how many there are. */
export interface Activity {
  /** Oldest first. */
  readonly newest: readonly KeyChange[]
  readonly seconds: readonly Readonly<Record<Kind | 'at', number>>[]
}

export const NO_ACTIVITY: Activity = { newest: [], seconds: [] }

export const kindOf = (change: KeyChange): Kind =>
  change.type === 'put' ? 'written' : change.expired ? 'expired' : 'deleted'

/** Adds changes that arrived together. */
export function withActivity(activity: Activity, changes: readonly KeyChange[]): Activity {
  if (changes[0] === undefined) return activity
  const { newest, seconds } = activity
  const at = changes[0].at - (changes[0].at % 1_000)
  const second = { at, written: 0, deleted: 0, expired: 0, ...seconds.find((it) => it.at === at) }
  for (const change of changes) second[kindOf(change)]++
  return {
    newest: [...newest, ...changes].slice(-MAX_MARBLES),
    seconds: [...seconds.filter((it) => it.at < at && it.at > at - MINUTE), second],
  }
}
