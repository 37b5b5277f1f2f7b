import type { Index } from 'rxraft'

/** What `archive` has stored. */
export interface Stored {
  /** A backup, or the next entries of the log. */
  readonly kind: 'backup' | 'log'
  /** The identity of the cluster. Each restore begins a new lineage. */
  readonly lineage: string
  /** The last entry in it. */
  readonly index: Index
  /** Milliseconds since 1970: when the backup began, or when that entry was applied. */
  readonly time: number
  /** Its size after compression. */
  readonly bytes: number
}
