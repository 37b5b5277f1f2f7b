import type { Index } from 'rxraft'
import type { Settings } from '../../../lib/options/settings.ts'
import type { Batch } from '../../../lib/protocol/batch.ts'
import type { Manifest } from '../../../lib/protocol/comparison/state/manifest.ts'
import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { BackupReader } from '../../../node/backup/format.ts'
import type { BackupHeader } from '../../../node/backup/types.ts'
import type { Veto } from '../../../node/machines/common/failEntries.ts'
import type { MachineDriver } from '../../../node/machines/driver.ts'
import type { Reporting } from '../../../node/notices/notices.ts'

/** A machine without a node. It has no log, no peers and no timers, so nothing can propose, and no job can start. */
export interface Past extends Pick<MachineDriver<never, unknown>, 'facts' | 'freeze'> {
  /** The last entry in it. */
  readonly index: Index
  /** The identity that its backups name. */
  readonly identity: string | undefined
  apply(batches: readonly Batch[]): Promise<readonly AppliedBatch[]>
  /** `stored` is the one with which it will be compared. */
  manifest(stored?: Manifest): Promise<Manifest>
  /** Names what the entries so far may have changed without a trace in the manifest. */
  blindSpots(): Promise<readonly string[]>
  query(query: unknown): Promise<unknown>
  /** The trial that a server makes before it proposes an upgrade. Throws its error. A database has none. */
  tryUpgrade?(version: number, stamp: Stamp): Manifest | undefined
  /** A database has none. */
  state(): unknown
  close(): Promise<void>
}

export type PastSettings = Settings<unknown, unknown, unknown, unknown, unknown> &
  Reporting & { readonly triesFirst?: (command: unknown) => boolean }

/** `reader` has read the header. */
export type OpenPast = (
  settings: PastSettings,
  backup: { readonly reader: BackupReader; readonly header: BackupHeader },
  veto: Veto,
) => Promise<Past>
