import { lastIndexOf, slice, type Batch } from '../../../lib/protocol/batch.ts'
import { StorageError } from '../../../lib/protocol/errors.ts'
import { membersIn } from '../../../lib/protocol/members.ts'
import type { Index, Members } from '../../../lib/protocol/types.ts'
import { poolFileSystem } from '../../disk/fileSystem.ts'
import { retryWhileChanging } from './inspection.ts'
import { withKeptSegments } from './log/keptSegments.ts'
import { readCopiedLog } from './log/readLog.ts'

/** Entries of a log. `commandsIn` of `rxraft` decodes their commands. */
export interface StoredBatch extends Batch {
  /** The configuration, in a batch of the kind `members`. */
  readonly members?: Members | undefined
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
    return batches
      .filter((batch) => lastIndexOf(batch) >= from)
      .map((batch) => (batch.index < from ? slice(batch, from, lastIndexOf(batch)) : batch))
      .map((batch) => (batch.kind === 'members' ? { ...batch, members: membersIn(batch) } : batch))
  })
