import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { MAX_COUNT, pack, skip, type Batch } from '../../../lib/protocol/batch.ts'
import { ConfigError, StorageError, WrongServer } from '../../../lib/protocol/errors.ts'
import { encodeMembers, initialConfiguration } from '../../../lib/protocol/members.ts'
import type { Save } from '../../../lib/protocol/storage.ts'
import type { Index, Members, NodeId, Position, Term } from '../../../lib/protocol/types.ts'
import { applySave, type LogState } from '../log.ts'
import { poolFileSystem, removeIfThere, type FileSystem } from '../../disk/fileSystem.ts'
import { syncDirectory, syncFile } from '../../disk/publish.ts'
import { FAILURES_FILE } from './failures.ts'
import { IDENTITY_FILE, writeIdentity } from './identity.ts'
import { verifyFile } from './inspection.ts'
import { lockDirectory } from './lock.ts'
import { LOG_END_FILE } from './log/logEnd.ts'
import { rewriteLastSegment } from './log/open.ts'
import { bodyLength, encodeRecord, recordLength } from './log/record.ts'
import { readCopiedLog, type LoadedLog, type Shortfall } from './log/readLog.ts'
import { createSegment, isClusterName, isSegmentDraft, prepareSegment } from './log/segment.ts'
import { isSnapshotDraft } from './snapshots/snapshotFile.ts'
import { checkNames } from '../../../lib/options/names.ts'

/** The new cluster of one server. */
export interface RecoverClusterOptions {
  /** Name of the new cluster. No cluster of these servers may have had it before. */
  readonly cluster: string
  /** Id of the surviving server. */
  readonly id: NodeId
  /**
   * Address of the server for its peers, in the format of their transport. Default: none is
   * stored, and other servers need it in their own settings.
   */
  readonly address?: string
  /** Reports what would change, and changes nothing. Default: `false`. */
  readonly dryRun?: boolean
}

/** What {@link recoverCluster} changed, or would change. */
export interface RecoverClusterResult {
  readonly directory: string
  /** Directory with a copy of the old files; `undefined` with `dryRun`. */
  readonly backup: string | undefined
  /** Name of the old cluster; `undefined` if it had none. */
  readonly from: string | undefined
  readonly cluster: string
  /** Last entry of the surviving server. Later entries of the lost servers are lost. */
  readonly last: Position
  /** Shows that this server had written more than the directory has, as in a copy of a running server's files. */
  readonly shortfall?: Shortfall
  /** Entries up to this index were committed. Later ones may or may not have been. */
  readonly snapshotIndex: Index
  /** Last term of the old cluster that this server knows. */
  readonly oldTerm: Term
  readonly term: Term
  /** Index of the entry with the new configuration. */
  readonly index: Index
  /** Random id of the new cluster; `undefined` with `dryRun`. */
  readonly identity: string | undefined
}

/**
 * Distance between the terms of the old and the new cluster. The lost servers may have used terms that the
 * survivor has not seen, and applications use terms as fencing tokens.
 */
const TERM_GAP = 1_000_000

/**
 * Number of batches of skipped indexes before the new cluster's first entry. Clients may have seen versions
 * and watch positions that the survivor lacks; those indexes must not be used again.
 */
const SKIPPED_BATCHES = 256

/**
 * Turns the directory of one surviving server into a new cluster of one. **Unsafe**: use it only if the old
 * cluster has lost its quorum for good.
 *
 * All entries of the survivor are kept and become committed, even if the old cluster had not committed them.
 * Entries that only other servers had are lost. Choose the survivor with the highest last term and, among
 * those, the highest last index (see `inspect`). Add the other servers again with empty directories and new
 * ids.
 *
 * The function locks and verifies the directory, and copies its files into a subdirectory. A crash leaves
 * either the old cluster or the new one, never a mixture. Servers of the old cluster cannot connect to the
 * new one.
 *
 * Rejects with `ConfigError`, `DirectoryLocked`, `CorruptLog`, `UnknownFormat`, or the system's error; with
 * `WrongServer` if the directory does not belong to `id`; with `StorageError` if it has no log.
 */
export async function recoverCluster(
  directory: string,
  options: RecoverClusterOptions,
): Promise<RecoverClusterResult> {
  checkNames('recoverCluster', options)
  checkOptions(options)
  const release = await lockDirectory(directory, () => false)
  try {
    return await recoverClusterOn(poolFileSystem, directory, options)
  } finally {
    await release()
  }
}

function checkOptions({ cluster, id, address }: RecoverClusterOptions): void {
  if (!isClusterName(cluster)) {
    throw new ConfigError('cluster', cluster, "a name of 1 to 255 bytes, such as 'accounts-2'")
  }
  if (typeof id !== 'string' || id === '') throw new ConfigError('id', id, 'a non-empty string')
  if (address !== undefined && typeof address !== 'string') {
    throw new ConfigError('address', address, 'a string')
  }
}

/** Does the same on any file system. The caller holds the lock. */
export async function recoverClusterOn(
  files: FileSystem,
  directory: string,
  options: RecoverClusterOptions,
): Promise<RecoverClusterResult> {
  const found = await readCopiedLog(files, directory)
  if (found.tail === undefined) throw new StorageError(`${directory} has no log`)
  const { cluster, dryRun = false } = options
  if (found.cluster === cluster) {
    throw new ConfigError('cluster', cluster, 'a name that differs from that of the lost cluster')
  }
  const owner = found.state.identity?.server
  if (owner !== undefined && owner !== options.id) {
    throw new WrongServer(
      directory,
      owner,
      options.id,
      `use the id ${owner}, which this log belongs to`,
    )
  }
  if (found.snapshot !== undefined) await verifyFile(files, found.snapshot.file)
  const { cluster: from, snapshot, shortfall } = found
  const oldTerm = found.state.term
  const last = lastPosition(found)
  const save = firstSave(found, options, last)
  const { index, term } = save.batches.at(-1)!
  const report = {
    directory,
    from,
    cluster,
    last,
    oldTerm,
    term,
    index,
    ...(shortfall && { shortfall }),
  }
  const snapshotIndex = snapshot?.meta.index ?? 0
  if (dryRun) return { ...report, snapshotIndex, backup: undefined, identity: undefined }
  const backup = await backupFiles(files, directory)
  const identity = randomBytes(16).toString('hex')
  // This line has no effect until the segment has the new cluster's name.
  await writeIdentity(files, directory, {
    cluster,
    server: options.id,
    id: identity,
    isConfirmed: true,
    // Keep the old initial members, so that the server still starts with its old settings.
    initialMembers: found.state.identity?.initialMembers ?? initialConfiguration([]),
  })
  await replaceLastSegment(files, directory, found, cluster, save)
  if (shortfall !== undefined) {
    // It goes last, so that no crash lets the short log start in the old cluster.
    await removeIfThere(files, join(directory, LOG_END_FILE))
    await syncDirectory(files, directory)
  }
  return { ...report, snapshotIndex, backup, identity }
}

/** The last entry that the server would have after a start, in its log or covered by its snapshot. */
function lastPosition({ state, snapshot }: LoadedLog): Position {
  const { lastIndex: index } = state
  if (snapshot !== undefined && replacesLog(state, snapshot.meta)) return snapshot.meta
  return { index, term: termAt(state, index) ?? 0 }
}

/** Whether the snapshot replaces the whole log, because the log lacks the snapshot's last entry (§7). */
const replacesLog = (state: LogState, { index, term }: Position): boolean =>
  index > state.lastIndex ||
  (termAt(state, index) !== term && state.termStarts[0]?.index !== index + 1)

const termAt = ({ termStarts, lastIndex }: LogState, index: Index): Term | undefined =>
  index > lastIndex ? undefined : termStarts.findLast((start) => start.index <= index)?.term

/** The configuration of the new cluster. */
const newMembers = ({ id, address }: RecoverClusterOptions): Members =>
  initialConfiguration([id], address === undefined ? {} : { [id]: address })

/**
 * The first save of the new cluster: a configuration of one server, with a term and an index that the old
 * cluster never used.
 */
function firstSave(found: LoadedLog, options: RecoverClusterOptions, last: Position): Save {
  const { state, sequence, snapshot } = found
  const term = Math.max(state.term, snapshot?.meta.term ?? 0) + TERM_GAP
  const skipped = Array.from({ length: SKIPPED_BATCHES }, (_, i) =>
    skip(last.index + 1 + i * MAX_COUNT, term, MAX_COUNT),
  )
  const index = last.index + 1 + SKIPPED_BATCHES * MAX_COUNT
  const bytes = pack([encodeMembers({ ...newMembers(options), index })])
  const members: Batch = { index, term, kind: 'members', count: 1, bytes }
  const isReset = snapshot !== undefined && replacesLog(state, snapshot.meta)
  const reset = isReset && { reset: { index: last.index, term: last.term } }
  const save = { sequence, term, vote: undefined, batches: [...skipped, members], ...reset }
  applySave(state, save)
  return { type: 'save', ...save }
}

/** Copies all files into a subdirectory, so that the old cluster's data survives. */
async function backupFiles(files: FileSystem, directory: string): Promise<string> {
  const names = await files.list(directory)
  let folder = 'lost-cluster'
  for (let i = 2; names.includes(folder); i++) folder = `lost-cluster.${i}`
  const backup = join(directory, folder)
  await files.makeDirectory(backup)
  for (const name of names.filter(isBackedUp)) {
    await files.copy(join(directory, name), join(backup, name))
    await syncFile(files, join(backup, name))
  }
  await syncDirectory(files, backup)
  await syncDirectory(files, directory)
  return backup
}

/** Identity, failures, the log's end, the bookmark, complete segments and snapshots, and backups of torn segments. */
const isBackedUp = (name: string): boolean =>
  ([IDENTITY_FILE, FAILURES_FILE, LOG_END_FILE, 'bookmark'].includes(name) ||
    /\.(log|snap|state|broken)$/.test(name)) &&
  !isSegmentDraft(name) &&
  !isSnapshotDraft(name)

/** Replaces the last segment atomically by a copy with the new cluster's name and one more record. */
async function replaceLastSegment(
  files: FileSystem,
  directory: string,
  found: LoadedLog,
  cluster: string,
  save: Save,
): Promise<void> {
  const { logId, sequence, segments } = found
  const { number } = segments.at(-1)!
  const ballot = { term: save.term, vote: save.vote }
  const size = found.tail!.length + recordLength(bodyLength(ballot, [save]))
  const tail = rewriteLastSegment(found, { cluster, hasSkips: true, size })!
  const content = Buffer.alloc(size)
  tail.copy(content)
  const position = { logId: logId!, segment: number, offset: tail.length, sequence: sequence + 1 }
  encodeRecord(content.subarray(tail.length), position, ballot, [save])
  const directFlag = await prepareSegment(files, directory, number, content.length)
  await files.close(await createSegment(files, directory, number, content, directFlag))
}
