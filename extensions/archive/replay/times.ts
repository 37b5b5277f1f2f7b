// When an entry was applied: the stamp of the log if it has one, and otherwise the note of the server that shipped it.
import type { Index, Term } from 'rxraft'
import type { Batch } from '../../../lib/protocol/batch.ts'
import { stampIn } from '../../../lib/protocol/entries/stamps.ts'
import { versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import { lastWhere } from '../../../lib/protocol/support/lastWhere.ts'
import type { TimeMark } from '../../../node/backup/logTap.ts'

/** `now` is the time that its handlers have seen. */
export type Stamped<B extends Batch = Batch> = B & { readonly now?: number }

export const changesState = (batch: Batch): boolean =>
  batch.kind === 'command' || batch.kind === 'request' || versionIn(batch) !== undefined

/** Returns a function for the batches of a log, in their order. Other entries can follow a stamp much later. */
export function stamper(): <B extends Batch>(batch: B) => Stamped<B> {
  let latest: readonly [term: Term, now: number] | undefined
  return (batch) => {
    const stamp = stampIn(batch)
    if (stamp !== undefined) latest = [batch.term, stamp.now]
    const counts = latest?.[0] === batch.term && (stamp !== undefined || changesState(batch))
    return counts ? { ...batch, now: latest![1] } : batch
  }
}

const markOf = (index: Index, marks: readonly TimeMark[]): TimeMark =>
  marks[lastWhere(marks.length - 1, (i) => marks[i]![0] < index) + 1]!

/** Whether `timeOf` says only that the entry was applied at some earlier time. */
export const isLate = ({ now }: Stamped, index: Index, marks: readonly TimeMark[]): boolean =>
  now === undefined && markOf(index, marks)[2] === true

export const timeOf = ({ now }: Stamped, index: Index, marks: readonly TimeMark[]): number =>
  now ?? markOf(index, marks)[1]
