import type { Batch } from '../../batch.ts'
import { namingIn } from '../../entries/naming.ts'
import { batchAt, findLastBatch, type Log } from '../../log.ts'
import { isStamp, stampEntry, stampIn } from '../../entries/stamps.ts'
import type { State } from '../../state.ts'
import type { Millis } from '../../types.ts'
import { versionIn } from '../../entries/upgrades.ts'

/** Time stands still for a clock that is behind by less. A larger step back corrects a clock that was wrong. */
const MAX_SKEW_MS = 60_000

/** The time that follows `before` in the log, for a wall clock that shows `now`. */
export const timeAfter = (before: Millis, now: Millis): Millis =>
  before - now < MAX_SKEW_MS ? Math.max(before, now) : now

/** Whether the last time of the log is only in a snapshot that the machine has yet to restore. Commands wait for it. */
export const awaitsLastTime = ({ config, log, appliedIndex }: State): boolean =>
  appliedIndex < log.base.index &&
  config.machine?.hasClock === true &&
  findLastBatch(log, isStamp) === undefined

/** The stamp that a leader appends before a proposal. Proposals of the same millisecond share one. */
export function stampBefore(
  { clock, log, term }: State,
  { kind, count, bytes }: Pick<Batch, 'kind' | 'count' | 'bytes'>,
): Batch | undefined {
  if (clock === undefined) return undefined
  const position = { index: log.lastIndex + 1, term }
  if (kind === 'noop' && versionIn({ ...position, kind, count, bytes }) === undefined)
    return undefined
  const last = findLastBatch(log, isStamp)
  const before = (last && stampIn(last)?.now) ?? firstTime(log)
  const now = timeAfter(before, clock.now)
  // A later empty entry begins a term, or may be the seal, before which no stamp counts.
  const isInForce =
    last !== undefined && last === findLastBatch(log, (batch) => batch.kind === 'noop')
  if (isInForce && clock.now === before) return undefined
  return stampEntry(position, { now, seed: clock.seed })
}

/** Entry 1 has a time of its own, and a new leader may not have applied it yet. */
function firstTime(log: Log): Millis {
  const first = batchAt(log, 0)
  return (first?.index === 1 ? namingIn(first)?.stamp?.now : undefined) ?? 0
}
