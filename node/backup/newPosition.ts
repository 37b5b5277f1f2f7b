import { ConfigError } from '../../lib/protocol/errors.ts'
import type { Millis, Position, Term } from '../../lib/protocol/types.ts'
import type { BackupHeader, RestoredServers } from './types.ts'

// Clients use indexes as versions, ids and fences. The old cluster went on after the backup, and so did each cluster
// that was restored from it before. Only the wall clock is known to be ahead of them all.

const EPOCH = /* @__PURE__ */ Date.UTC(2025, 0)
/** More than a cluster uses on average. Indexes last for 280 years. */
const PER_MS = { index: 1000, term: 1 }
/** Stands in for a clock that is behind the backup. */
const GAP = { index: 2 ** 40, term: 1_000_000 }

const MAX_AGE_MS = 24 * 3_600_000
const MAX_AHEAD_MS = 5 * 60_000

/** The position after which a cluster continues that is restored at this time. */
export function newPosition(
  at: Millis,
  backup?: Pick<BackupHeader, 'index' | 'term' | 'createdAt'>,
): Position {
  const next = (part: keyof Position): number => {
    const byClock = GAP[part] + Math.max(0, at - EPOCH) * PER_MS[part]
    if (backup === undefined) return byClock
    // A recovery can have moved the old cluster ahead of the clock.
    // A backup from before the epoch had a wrong clock, and must not use up the indexes.
    const elapsed = at - Math.max(EPOCH, Date.parse(backup.createdAt))
    return Math.max(byClock, backup[part] + (elapsed > 0 ? elapsed * PER_MS[part] : GAP[part]))
  }
  return { index: next('index'), term: next('term') }
}

/** The time of the latest restore, as a term of the cluster shows it. */
export const restoreBefore = (term: Term): Millis | undefined =>
  term < GAP.term ? undefined : EPOCH + (term - GAP.term) / PER_MS.term

/** Refuses an old time, such as a constant in a script: it would use the indexes of an earlier restore again. */
export function timeOfRestore({ at, members = [] }: Partial<RestoredServers>): Millis {
  const now = new Date()
  if (at === undefined && members.length <= 1) return now.getTime()
  const hasZone = typeof at !== 'string' || /:.*(Z|[+-]\d\d:?\d\d)$/i.test(at)
  const time = new Date(at ?? NaN).getTime()
  const age = now.getTime() - time
  if (hasZone && age <= MAX_AGE_MS && age >= -MAX_AHEAD_MS) return time
  const expected = `the time when this restore began, the same for all servers and at most a day ago, such as ${now.toISOString()}`
  throw new ConfigError('at', at, expected)
}
