import { lastIndexOf, slice, type Batch } from '../../../lib/protocol/batch.ts'
import { StorageError } from '../../../lib/protocol/errors.ts'
import { membersIn } from '../../../lib/protocol/members.ts'
import type { Index, Members } from '../../../lib/protocol/types.ts'
import { poolFileSystem } from '../../disk/fileSystem.ts'
import { FailuresFile } from './failures.ts'
import { retryWhileChanging } from './inspection.ts'
import { withKeptSegments } from './log/keptSegments.ts'
import { readCopiedLog } from './log/readLog.ts'

/** Entries of a log. `commandsIn` of `rxraft` decodes their commands. */
export interface StoredBatch extends Batch {
  /** The configuration, in a batch of the kind `members`. */
  readonly members?: Members | undefined
  /** Its entries that have failed on this server. The server forgets those that a snapshot covers. */
  readonly failed?: readonly Index[]
}

/**
 * Reads the entries of a storage directory from an index on, with those that `keepSegments` has kept. The last ones may
 * not be committed. It changes nothing, takes no lock, and holds all log files in memory.
 *
 * Rejects with `CorruptLog`, `UnknownFormat`, or the system's error; with `StorageError` if there is no log.
 */
export const readEntries = (directory: string, from: Index = 1): Promise<StoredBatch[]> =>
  retryWhileChanging(directory, async () => {
    const { logId, batches } = await readCopiedLog(
      await withKeptSegments(poolFileSystem, directory),
      directory,
    )
    if (logId === undefined) throw new StorageError(`${directory} holds no log`)
    // The entries are of use without that file.
    const failed = await new FailuresFile(poolFileSystem, directory, logId).load(0).catch(() => [])
    return batches
      .filter((batch) => lastIndexOf(batch) >= from)
      .map((batch) => (batch.index < from ? slice(batch, from, lastIndexOf(batch)) : batch))
      .map((batch) => (batch.kind === 'members' ? { ...batch, members: membersIn(batch) } : batch))
      .map(withFailuresOf(failed))
  })

function withFailuresOf(failed: readonly Index[]): (batch: StoredBatch) => StoredBatch {
  const all = new Set(failed)
  return (batch) => {
    if (all.size === 0 || batch.kind === 'skip') return batch
    const indexes = Array.from({ length: batch.count }, (_, i) => batch.index + i)
    const own = indexes.filter((index) => all.has(index))
    return own.length === 0 ? batch : { ...batch, failed: own }
  }
}
