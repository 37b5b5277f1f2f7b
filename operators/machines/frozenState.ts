import type { Index } from '../../lib/types.ts'
import type { SnapshotPieces } from './reducer/chunks.ts'

/** The state of a machine after one entry. Later entries do not change it. */
export type FrozenState = {
  readonly index: Index
  readonly machineVersion: number
} & (
  | { readonly machine: 'reducer'; readonly pieces: SnapshotPieces }
  | { readonly machine: 'durable'; readonly chunks: AsyncIterable<Uint8Array> }
)
