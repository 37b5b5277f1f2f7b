import { lastIndexOf, type Batch } from '../../../lib/protocol/batch.ts'
import { CorruptLog, UnknownFormat } from '../../../lib/protocol/errors.ts'
import { membersIn } from '../../../lib/protocol/members.ts'
import type {
  Index,
  Members,
  SnapshotMeta,
  NodeId,
  SavedIdentity,
  Term,
} from '../../../lib/protocol/types.ts'
import { poolFileSystem, type FileSystem } from '../../disk/fileSystem.ts'
import { isHeld } from './lock.ts'
import { readCopiedLog, type LoadedLog, type Shortfall, type Torn } from './log/readLog.ts'
import { openSnapshot, verifySnapshot } from './snapshots/snapshotReader.ts'

/** Content of a storage directory. Sizes are in bytes. */
export interface Inspection {
  readonly directory: string
  /** Whether a node uses the directory; `undefined` if that cannot be checked. */
  readonly isHeld: boolean | undefined
  /** Random id of the log, in hexadecimal; `undefined` for a directory without a log. */
  readonly logId: string | undefined
  /** Name of the cluster that the server belongs to; `undefined` if it was never configured. */
  readonly cluster: string | undefined
  /**
   * Identifies the server, and its cluster among others of the same name; `undefined` before the first start
   * in a cluster.
   */
  readonly identity: SavedIdentity | undefined
  /** The last configuration in log or snapshot; `undefined` if neither has one yet. */
  readonly members: Members | undefined
  readonly term: Term
  /** The candidate that got this server's vote in `term`. */
  readonly vote: NodeId | undefined
  /** Range of the entries in the log; `undefined` if it is empty. */
  readonly entries: { readonly first: Index; readonly last: Index } | undefined
  /** Range of indexes that `recoverCluster` left empty, because the lost cluster may have used them. */
  readonly skipped: { readonly first: Index; readonly last: Index } | undefined
  /** The first entry of each term, in order. */
  readonly terms: readonly { readonly term: Term; readonly index: Index }[]
  readonly segments: readonly InspectedSegment[]
  readonly snapshot: InspectedSnapshot | undefined
  /** A write that a crash interrupted. The next start cuts it off. */
  readonly torn: Torn | undefined
  /**
   * The log lacks its latest writes, as a copy of a running server's files does. A node refuses the directory, and
   * `recoverCluster` accepts it.
   */
  readonly shortfall?: Shortfall
}

export interface InspectedSegment {
  readonly file: string
  readonly records: number
  readonly size: number
  /** Bytes of header and records; the rest is preallocated. */
  readonly used: number
}

export interface InspectedSnapshot extends SnapshotMeta {
  readonly file: string
  /** Bytes of the snapshot, without the format's own. */
  readonly size: number
  /** CRC-32 of the snapshot. */
  readonly checksum: number
}

/** Damage, or a format that this version does not know. */
export interface Problem {
  readonly code: 'corrupt-log' | 'unknown-format'
  readonly file: string
  readonly offset: number
  readonly reason: string
  readonly remedy: string
}

export interface Verification {
  /** `undefined` if the log is damaged. */
  readonly inspection: Inspection | undefined
  /** At most two: the first problem of the log and the first of the snapshot. A log that only ends early has `inspection.shortfall` instead. */
  readonly problems: readonly Problem[]
}

/**
 * Reports the content of a storage directory. It changes nothing and takes no lock. If a node uses the
 * directory, a write in progress may look torn.
 *
 * Verifies all checksums of the log, and those of the snapshot's header and trailer. {@link verify} reads the
 * whole snapshot, too.
 *
 * Rejects with `CorruptLog`, `UnknownFormat`, or the system's error.
 */
export const inspect = (directory: string): Promise<Inspection> =>
  retryWhileChanging(directory, async () =>
    toInspection(
      directory,
      await isHeld(directory),
      await readCopiedLog(poolFileSystem, directory),
    ),
  )

/**
 * Verifies every checksum of a storage directory. It changes nothing and takes no lock. If a node uses the
 * directory, a write in progress may look torn or damaged.
 *
 * Rejects with the system's error if a file cannot be read.
 */
export const verify = (directory: string): Promise<Verification> =>
  retryWhileChanging(directory, () => verifyDirectory(directory))

/** Reads again if the list of files has changed: a running node deletes old files. */
export async function retryWhileChanging<T>(directory: string, read: () => Promise<T>): Promise<T> {
  const list = async (): Promise<string> => (await poolFileSystem.list(directory)).sort().join()
  for (let names = await list(); ;) {
    try {
      return await read()
    } catch (error) {
      const now = await list()
      if (now === names) throw error
      names = now
    }
  }
}

async function verifyDirectory(directory: string): Promise<Verification> {
  const files = poolFileSystem
  const problems: Problem[] = []
  const isLocked = await isHeld(directory)
  const found = await readCopiedLog(files, directory).catch((error: unknown) => {
    problems.push(toProblem(error))
    return undefined
  })
  if (found === undefined) return { inspection: undefined, problems }
  const { snapshot } = found
  if (snapshot !== undefined) {
    await verifyFile(files, snapshot.file).catch((error: unknown) =>
      problems.push(toProblem(error)),
    )
  }
  return { inspection: toInspection(directory, isLocked, found), problems }
}

export async function verifyFile(files: FileSystem, file: string): Promise<void> {
  const snapshot = await openSnapshot(files, file)
  try {
    await verifySnapshot(files, snapshot)
  } finally {
    await files.close(snapshot.fd)
  }
}

/** Throws errors that are no damage, such as missing permissions. */
function toProblem(error: unknown): Problem {
  if (error instanceof CorruptLog) {
    const { code, file, offset, reason, remedy } = error
    return { code, file, offset, reason, remedy }
  }
  if (error instanceof UnknownFormat) {
    const { code, file, version } = error
    const remedy = 'Nothing was changed. Use the version of rxraft that wrote it, or a newer one'
    return { code, file, offset: 12, reason: `the file has format version ${version}`, remedy }
  }
  throw error
}

function toInspection(
  directory: string,
  isLocked: boolean | undefined,
  { logId, cluster, state, batches, segments, snapshot, torn, shortfall }: LoadedLog,
): Inspection {
  return {
    directory,
    isHeld: isLocked,
    logId: logId?.toString(16).padStart(16, '0'),
    cluster,
    term: state.term,
    vote: state.vote,
    torn,
    ...(shortfall && { shortfall }),
    terms: termsOf(batches),
    identity: state.identity,
    members: lastMembers(batches, snapshot?.meta),
    entries: rangeOf(batches),
    skipped: rangeOf(batches.filter(({ kind }) => kind === 'skip')),
    segments: segments.map(({ file, records, size, used }) => ({ file, records, size, used })),
    snapshot: snapshot && {
      ...snapshot.meta,
      file: snapshot.file,
      size: snapshot.size,
      checksum: snapshot.checksum,
    },
  }
}

function lastMembers(batches: readonly Batch[], snapshot?: SnapshotMeta): Members | undefined {
  const last = batches.findLast(({ kind }) => kind === 'members')
  return last !== undefined && last.index > (snapshot?.index ?? 0)
    ? membersIn(last)
    : snapshot?.members
}

function rangeOf(batches: readonly Batch[]): Inspection['entries'] {
  const [first] = batches
  const last = batches.at(-1)
  return first && last && { first: first.index, last: lastIndexOf(last) }
}

function termsOf(batches: readonly Batch[]): { term: Term; index: Index }[] {
  const terms: { term: Term; index: Index }[] = []
  for (const { term, index } of batches) {
    if (term !== terms.at(-1)?.term) terms.push({ term, index })
  }
  return terms
}
