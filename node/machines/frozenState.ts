import type { Spare } from '../../lib/codec/longPieces.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { SessionWithResults } from './common/sessions.ts'
import type { SavedFacts } from './common/ways.ts'
import type { SnapshotPieces } from './reducer/chunks.ts'
import type { Form } from './reducer/forms.ts'

/** The state of a machine after one entry. Later entries do not change it. */
export type FrozenState = {
  readonly index: Index
  readonly machineVersion: number
  /** It has the commits after this entry that wait for consumers. */
  readonly waitingAfter: Index
} & (
  | {
      readonly machine: 'reducer'
      readonly pieces: SnapshotPieces
      /** Absent where memory is not measured. */
      readonly spare?: (() => Spare) | undefined
      readonly facts: SavedFacts
      readonly sessions: readonly SessionWithResults[]
      readonly form: Form | undefined
    }
  | { readonly machine: 'durable'; readonly chunks: AsyncIterable<Uint8Array> }
)
