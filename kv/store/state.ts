import type { Index } from 'rxraft'
import type { CoordinationState } from 'rxraft/coordination'
import type { IdempotencyRecords } from './idempotencyRecords.ts'
import type { Keyspace } from './keyspace.ts'

export interface Store extends Keyspace {
  /** Time of the log, in ms: the highest time in any applied entry. */
  readonly now: number
  /** Index of the last applied command. */
  readonly index: Index
  readonly answers: IdempotencyRecords
  /** `undefined` before its first command. */
  readonly coordination: CoordinationState | undefined
}
