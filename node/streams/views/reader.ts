import type { Index, Millis } from '../../../lib/protocol/types.ts'
import type { View } from '../../machines/driver.ts'
import type { Watch } from '../tracking/places.ts'

/** Runs one selector or query for its subscribers. The queue owns the fields. */
export abstract class Reader {
  /** Readers that wake together run in the order of their subscriptions. */
  rank = 0
  /** Its place among the readers that are due. */
  turn = 0
  /** Its last result includes this entry. */
  index: Index = -1
  /** What wakes it, while it sleeps. */
  watches: readonly Watch<Reader>[] | undefined
  restsUntil: Millis = -Infinity
  /** How many more runs go without a trial, after one has failed. */
  untriedRuns = 0

  /** Names it in a notice. */
  abstract get title(): string
  /** Reads and emits. Then it sleeps, wakes again, or leaves the queue. */
  abstract run(view: View): void
  /** Reads for an audit, and emits nothing. An error counts as the result. */
  abstract reread(view: View, use: (result: unknown) => void): void
  /** Lets go of what it keeps of the state, which a restore has dropped. */
  abstract forgetState(): void
  abstract fail(error: unknown): void
}
