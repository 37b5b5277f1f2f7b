import { join } from 'node:path'
import { CorruptLog, DiskLost, messageOf, StorageError } from '../../../lib/protocol/errors.ts'
import type { Index, NodeId, SavedIdentity, Term } from '../../../lib/protocol/types.ts'
import { readIfThere, type FileSystem } from '../../disk/fileSystem.ts'
import { FailuresFile } from './failures.ts'
import { readLines } from './identity.ts'
import { verifyFile } from './inspection.ts'
import { readLog, type LoadedLog } from './log/readLog.ts'
import { decodeRecord, RECORD_FILE } from './replicaRecord.ts'
import { readReports, type DamageReport } from './setAside.ts'

export const LOSS_FILE = 'disk-lost'

/** What the file `disk-lost` has. The names are a format. */
export interface Loss {
  readonly server: NodeId
  readonly identity: string | undefined
  readonly index: Index
  readonly lastIndex: Index
}

/** What the directory of a replica has. With damage, it is what the sound files say. */
export interface Findings<T> {
  readonly hasLog: boolean
  /** The log no longer has its first entry, which names the cluster. */
  readonly isCompacted: boolean
  readonly term: Term
  readonly cluster: string | undefined
  readonly server: NodeId | undefined
  /** The confirmed identity of the cluster. */
  readonly identity: string | undefined
  readonly record: T | undefined
  /** The error with which a node would refuse the directory, because its bytes are wrong. */
  readonly damage: StorageError | undefined
  /** One for each folder with files that were set aside, the oldest first. */
  readonly reports: readonly Partial<DamageReport>[]
}

export interface Examination<T> {
  /** Throws for JSON that is no record. */
  readonly parseRecord: (json: string) => T
  /** Also reads the body of the snapshot, whose damage a node would meet only after its start. */
  readonly readsSnapshot: boolean
}

/** Reads a directory, and changes nothing. Rejects with errors that are no damage, such as `UnknownFormat` or EIO. */
export async function examine<T>(
  files: FileSystem,
  directory: string,
  { parseRecord, readsSnapshot }: Examination<T>,
): Promise<{ findings: Findings<T>; log: LoadedLog | undefined }> {
  let damage: StorageError | undefined
  const noteDamage = (error: unknown): undefined => {
    if (!(error instanceof CorruptLog)) throw error
    damage ??= error
  }
  const log = await readWholeLog(files, directory, readsSnapshot).catch(noteDamage)
  const hasLog = log === undefined || log.logId !== undefined
  const owner: SavedIdentity | undefined = log
    ? log.state.identity
    : (await readLines(files, directory).catch(noteDamage))?.[0]
  const identity = owner?.isConfirmed ? owner.id : undefined
  // The votes of an id are in its log, so the record counts for nothing without it.
  const record = hasLog ? await readRecord(files, directory, parseRecord) : {}
  damage ??= record.damage ?? (await readLoss(files, directory, owner?.server, identity))
  const findings = {
    hasLog,
    isCompacted: log?.snapshot !== undefined && log.batches[0]?.index !== 1,
    term: log?.state.term ?? 0,
    cluster: log?.cluster,
    server: owner?.server,
    identity,
    record: record.value,
    damage,
    reports: await readReports(files, directory),
  }
  return { findings, log }
}

async function readWholeLog(
  files: FileSystem,
  directory: string,
  readsSnapshot: boolean,
): Promise<LoadedLog> {
  const log = await readLog(files, directory)
  if (log.logId !== undefined) await new FailuresFile(files, directory, log.logId).load(0)
  if (readsSnapshot && log.snapshot !== undefined) await verifyFile(files, log.snapshot.file)
  return log
}

async function readRecord<T>(
  files: FileSystem,
  directory: string,
  parse: (json: string) => T,
): Promise<{ value?: T; damage?: StorageError }> {
  const path = join(directory, RECORD_FILE)
  const text = await readIfThere(files, path)
  try {
    return text === undefined ? {} : { value: parse(decodeRecord(text)) }
  } catch (cause) {
    const remedy = 'Nothing was changed. If the cluster exists, delete this one file'
    const message = `cannot read ${path}: ${messageOf(cause)}. ${remedy}`
    return { damage: new StorageError(message, { cause }) }
  }
}

/** A loss ends with its cluster: a recovery draws another identity. A torn file is no loss, and a leader finds it again. */
async function readLoss(
  files: FileSystem,
  directory: string,
  server: NodeId | undefined,
  identity: string | undefined,
): Promise<DiskLost | undefined> {
  const text = await readIfThere(files, join(directory, LOSS_FILE))
  try {
    const loss = JSON.parse(decodeRecord(text ?? '')) as Loss
    const isOwn = loss.server === (server ?? loss.server) && loss.identity === identity
    return isOwn ? new DiskLost(loss.server, loss.index, loss.lastIndex) : undefined
  } catch {
    return undefined
  }
}
