import { randomBytes } from 'node:crypto'
import { basename, join } from 'node:path'
import { WrongCluster, WrongServer } from '../../../../lib/protocol/errors.ts'
import { isFull } from '../../../../lib/protocol/errors/lackOf.ts'
import type { Notice, Loaded } from '../../../../lib/protocol/storage.ts'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import type { LogState } from '../../log.ts'
import { O_RDWR, type FileSystem } from '../../../disk/fileSystem.ts'
import { syncDirectory, syncFile } from '../../../disk/publish.ts'
import { FailuresFile } from '../failures.ts'
import { isIdentityDraft, writeIdentity } from '../identity.ts'
import { LogEndFile } from './logEnd.ts'
import { readLog, type LoadedLog, type SegmentSummary, type Torn } from './readLog.ts'
import {
  createSegment,
  decodeHeader,
  discardPrepared,
  encodeHeader,
  isSegmentDraft,
  prepareSegment,
  rewriteInPlace,
  type SegmentHeader,
} from './segment.ts'
import { sizeToHold, type SegmentSizes } from './segmentSizes.ts'
import { isSnapshotDraft } from '../snapshots/snapshotFile.ts'
import type { OpenSnapshot } from '../snapshots/snapshotReader.ts'

/** The cluster and server that open the directory. Fields that are `undefined` are not checked. */
export interface Owner {
  readonly cluster?: string | undefined
  readonly server?: NodeId | undefined
}

/** A log that is ready for appends. */
export interface OpenLog {
  readonly directory: string
  readonly loaded: Loaded
  readonly notices: readonly Notice[]
  readonly state: LogState
  readonly logId: bigint
  /** Name of the cluster for the headers of new segments. */
  readonly cluster: string | undefined
  /** Sequence number of the last record. */
  readonly sequence: number
  /** Number and descriptor of the last segment. */
  readonly number: number
  readonly fd: number
  /** Open flag for bypassing the page cache in this directory; 0 if its file system does not support that. */
  readonly directFlag: number
  /** Content of the last segment. The next record follows it. */
  readonly content: Buffer
  /** All segments, as they were read. */
  readonly segments: readonly SegmentSummary[]
  readonly snapshot: OpenSnapshot | undefined
  readonly failures: FailuresFile
  readonly end: LogEndFile
}

/**
 * Reads the log and prepares it for appends.
 *
 * Always rewrites the last segment. After a crash or a failed write, its content may exist in the page cache
 * only, and a later fsync would not write it to disk. Rewriting also cuts off a torn tail. On a full disk, a sound
 * segment stays in its place, so that the server can vote and answer reads.
 *
 * A log without a cluster gets the cluster of `owner`.
 */
export async function openLog(
  files: FileSystem,
  directory: string,
  sizes: SegmentSizes,
  owner: Owner,
  loaded?: LoadedLog,
): Promise<OpenLog> {
  const found = loaded ?? (await readLog(files, directory))
  checkOwner(directory, found, owner)
  const cluster = found.cluster ?? owner.cluster
  const { state, segments, sequence, torn } = found
  const logId = found.logId ?? randomBytes(8).readBigUInt64LE()
  const number = segments.at(-1)?.number ?? 1
  await removeDrafts(files, directory)
  const failures = new FailuresFile(files, directory, logId)
  const failed = await failures.load(state.snapshot?.index ?? 0)
  const { identity } = state
  if (identity !== undefined && cluster !== found.cluster) {
    await writeIdentity(files, directory, { ...identity, cluster })
  }
  const isSound = torn === undefined && cluster === found.cluster
  const presentSize = segments.at(-1)?.size ?? 0
  const canStay = isSound && presentSize >= sizes.smallest
  const used = found.tail?.length ?? 0
  const copySize = sizeToHold(sizes, used)
  const prepared = await prepareSegment(files, directory, number, copySize).catch(
    async (error: unknown) => {
      await discardPrepared(files, directory, number)
      if (!isFull(error) || !canStay || (await isShared(files, segments.at(-1)!.file))) throw error
      return undefined
    },
  )
  const directFlag = prepared ?? 0
  const size =
    prepared === undefined ? Math.max(used, Math.min(presentSize, sizes.largest)) : copySize
  const content =
    rewriteLastSegment(found, { cluster, size }) ??
    encodeHeader({ number, logId, firstSequence: 1, cluster, size })
  // Preallocate first: on a full disk each attempt would otherwise leave one more backup.
  const notices = torn === undefined ? [] : [await backupTornSegment(files, directory, torn)]
  const end = await LogEndFile.open(files, directory)
  let fd: number | undefined
  let snapshot: OpenSnapshot | undefined
  try {
    fd =
      prepared === undefined
        ? await rewriteInPlace(files, directory, number)
        : await createSegment(files, directory, number, content, directFlag)
    await end.save({ logId, segment: number, sequence })
    snapshot = await removeLeftovers(files, found, directFlag)
  } catch (error) {
    await Promise.allSettled([end.close(), fd === undefined || files.close(fd)])
    throw error
  }
  return {
    directory,
    loaded: { ...toLoaded(found), ...(failed.length > 0 && { failed }) },
    failures,
    end,
    notices,
    state,
    logId,
    cluster,
    sequence,
    number,
    fd,
    directFlag,
    content,
    segments,
    snapshot,
  }
}

/** Appends to a file with hard links would change a copy too. */
async function isShared(files: FileSystem, path: string): Promise<boolean> {
  const fd = await files.open(path, O_RDWR)
  return (await files.countLinks(fd).finally(() => files.close(fd))) > 1
}

/** Throws `WrongCluster` or `WrongServer`. */
function checkOwner(directory: string, { cluster, state }: LoadedLog, owner: Owner): void {
  const { identity } = state
  if (owner.cluster !== undefined && cluster !== undefined && cluster !== owner.cluster) {
    throw new WrongCluster(directory, cluster, owner.cluster)
  }
  if (owner.server !== undefined && identity !== undefined && identity.server !== owner.server) {
    throw new WrongServer(directory, identity.server, owner.server)
  }
}

function toLoaded({ state, batches, snapshot, torn }: LoadedLog): Loaded {
  const { term, vote, identity } = state
  return {
    type: 'restored',
    term,
    vote,
    batches,
    ...(snapshot !== undefined && { snapshot: snapshot.meta }),
    ...(identity !== undefined && { identity }),
    ...(torn !== undefined && { isTorn: true }),
  }
}

/** Deletes what the newest snapshot has replaced. Its name is durable by this point. */
async function removeLeftovers(
  files: FileSystem,
  { snapshot, leftovers }: LoadedLog,
  directFlag: number,
): Promise<OpenSnapshot | undefined> {
  for (const file of leftovers) await files.remove(file)
  if (snapshot === undefined) return undefined
  return { ...snapshot, fd: await files.open(snapshot.file, O_RDWR | directFlag) }
}

/** Returns the content of the last segment with a changed header. */
export function rewriteLastSegment(
  { tail, segments }: LoadedLog,
  change: Pick<SegmentHeader, 'cluster' | 'hasSkips' | 'size'>,
): Buffer | undefined {
  if (tail === undefined) return undefined
  encodeHeader({ ...decodeHeader(tail, segments.at(-1)!.file), ...change }).copy(tail)
  return tail
}

/** Copies a torn segment before its tail is cut off. */
async function backupTornSegment(
  files: FileSystem,
  directory: string,
  torn: Torn,
): Promise<Notice> {
  const names = await files.list(directory)
  let name = `${basename(torn.file)}.broken`
  for (let i = 2; names.includes(name); i++) name = `${basename(torn.file)}.${i}.broken`
  const copy = join(directory, name)
  await files.copy(torn.file, copy)
  await syncFile(files, copy)
  await syncDirectory(files, directory)
  const message =
    `a crash interrupted the last write to ${torn.file} (${torn.reason}): the file is cut off at ` +
    `offset ${torn.offset}, and ${copy} has the original`
  return { type: 'notice', source: 'storage', code: 'torn-tail', message }
}

/** Deletes unfinished files that a crash left. */
async function removeDrafts(files: FileSystem, directory: string): Promise<void> {
  const names = await files.list(directory)
  for (const name of names.filter(isAnyDraft)) {
    await files.remove(join(directory, name))
  }
}

const isAnyDraft = (name: string): boolean =>
  isSegmentDraft(name) || isSnapshotDraft(name) || isIdentityDraft(name)
