import type { Index } from '../../../lib/protocol/types.ts'

/** An event, with the index of the entry that caused it. */
export interface LogEvent<T> {
  readonly index: Index
  readonly item: T
}
