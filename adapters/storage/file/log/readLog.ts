import { dirname, join } from 'node:path'
import { lastIndexOf, type Batch } from '../../../../lib/protocol/batch.ts'
import { CorruptLog, InvariantError } from '../../../../lib/protocol/errors.ts'
import type { Index } from '../../../../lib/protocol/types.ts'
import { isInstance } from '../../../../lib/protocol/support/values.ts'
import { BOOKMARK_FILE, findLostEntries, textOf } from '../../bookmarkLine.ts'
import { applySave, emptyLogState, truncateAndAppend, type LogState } from '../../log.ts'
import { refuseOtherLog } from '../../otherLogs.ts'
import { classifyTail } from './tornWrites.ts'
import type { FileSystem } from '../../../disk/fileSystem.ts'
import { IDENTITY_FILE, readIdentity } from '../identity.ts'
import { LOG_END_FILE, readLogEnd, type LogEnd } from './logEnd.ts'
import { decodeBody, readRecord, type Content, type LogRecord } from './record.ts'
import { endingOf, snapshotName, snapshotNames } from '../snapshots/snapshotFile.ts'
import { openSnapshot, type SnapshotSummary } from '../snapshots/snapshotReader.ts'
import {
  decodeHeader,
  listWithoutLookalikes,
  REMEDY,
  REMEDY_FOR_END,
  REMEDY_FOR_START,
  SEGMENT_HEADER,
  segmentName,
  segmentNumbers,
  type SegmentHeader,
} from './segment.ts'

/** An intact segment. */
export interface SegmentSummary {
  readonly file: string
  readonly number: number
  readonly records: number
  /** Bytes of the file, and how many of them hold header and records. */
  readonly size: number
  readonly used: number
  /** Highest index of an entry in it; 0 if it has none, or if the log was reset later. */
  lastIndex: Index
}

/** An interrupted write at the end of the last segment. */
export interface Torn {
  readonly file: string
  readonly offset: number
  readonly reason: string
}

/** Where a log ends, although its server has written more. A copy of a running server's files ends so. */
export interface Shortfall {
  readonly file: string
  readonly offset: number
  readonly reason: string
}

/** Content of a directory. */
export interface LoadedLog {
  readonly logId: bigint | undefined
  /** Name of the cluster, as in the last segment. */
  readonly cluster: string | undefined
  /** The newest complete snapshot. */
  readonly snapshot: SnapshotSummary | undefined
  /** Files that it has replaced: older snapshots, and the segments before a gap. */
  readonly leftovers: readonly string[]
  readonly segments: readonly SegmentSummary[]
  readonly state: LogState
  /** Views of the buffers that the segments were read into. */
  readonly batches: readonly Batch[]
  /** Sequence number of the last record; 0 if there is none. */
  readonly sequence: number
  /** The last segment without a torn tail. */
  readonly tail: Buffer | undefined
  readonly torn: Torn | undefined
  readonly shortfall: Shortfall | undefined
}

/**
 * Reads and verifies a log, and header and trailer of its snapshot. It changes nothing.
 *
 * Rejects with `CorruptLog` or `UnknownFormat`.
 */
export async function readLog(files: FileSystem, directory: string): Promise<LoadedLog> {
  const log = await readCopiedLog(files, directory)
  if (log.shortfall === undefined) return log
  const { file, offset, reason } = log.shortfall
  throw new CorruptLog(file, offset, reason, REMEDY_FOR_END)
}

/** Also accepts a log that lacks its latest writes. No server may run on it in the old cluster: it could vote twice. */
export async function readCopiedLog(files: FileSystem, directory: string): Promise<LoadedLog> {
  const names = await listWithoutLookalikes(files, directory)
  // These come first, because a running node moves them.
  const bookmark = names.includes(BOOKMARK_FILE) ? await readBookmark(files, directory) : undefined
  const end = names.includes(LOG_END_FILE) ? await readLogEnd(files, directory) : undefined
  const snapshots = snapshotNames(names).map((name) => join(directory, name))
  const newest = snapshots.pop()
  const snapshot = newest === undefined ? undefined : await readSummary(files, newest)
  const numbers = segmentNumbers(names)
  if (numbers.length === 0) refuseOtherLog('file', directory, names)
  // Only a snapshot that covers their entries allows the first segments to be missing.
  const first = snapshot === undefined ? 1 : (numbers[0] ?? 1)
  let reader = new LogReader(snapshot, snapshots, first)
  const isUsed = snapshot !== undefined || names.includes(IDENTITY_FILE)
  if ((isUsed || numbers.length > 0) && numbers[0] !== first)
    throw missingStart(join(directory, segmentName(first)))
  for (const number of numbers) {
    const path = join(directory, segmentName(number))
    const bytes = await files.readFile(path)
    const header = decodeHeader(bytes, path)
    reader = reader.readerFor(path, number, header)
    reader.readSegment(path, header, bytes, number === numbers.at(-1))
  }
  reader.finish(join(directory, segmentName(Math.max(1, first - 1))))
  if (end !== undefined) reader.shortfall ??= findShortfall(directory, reader, end)
  reader.state.identity = await readIdentity(files, directory, reader.cluster)
  reader.shortfall ??= findShortfallByBookmark(reader, bookmark)
  return reader
}

/** A server runs without its bookmark too. */
const readBookmark = (files: FileSystem, directory: string): Promise<string | undefined> =>
  files.readText(join(directory, BOOKMARK_FILE)).then(textOf, () => undefined)

function findShortfallByBookmark(
  { state, batches, snapshot, segments }: LoadedLog,
  bookmark: string | undefined,
): Shortfall | undefined {
  const reason = findLostEntries(bookmark, { ...state, batches, snapshot: snapshot?.meta })
  if (reason === undefined) return undefined
  const { file, used } = segments.at(-1)!
  return { file, offset: used, reason }
}

/** The end of another log says nothing: a restore has replaced that log. */
function findShortfall(directory: string, log: LoadedLog, end: LogEnd): Shortfall | undefined {
  const last = log.segments.at(-1)
  if (last === undefined ? end.sequence === 0 : end.logId !== log.logId) return undefined
  if (last === undefined) throw missingSegment(directory, end.segment)
  if (last.number < end.segment) {
    const { file, offset, reason } = missingSegment(directory, last.number + 1)
    return { file, offset, reason }
  }
  if (log.sequence >= end.sequence) return undefined
  const reason = `the log ends with record ${log.sequence}, but has acknowledged record ${end.sequence}`
  return { file: last.file, offset: last.used, reason }
}

async function readSummary(files: FileSystem, path: string): Promise<SnapshotSummary> {
  const { fd, ...summary } = await openSnapshot(files, path)
  await files.close(fd)
  if (path.endsWith(snapshotName(summary.meta.index, endingOf(path)))) return summary
  throw corrupt(path, 0, `the file holds the snapshot through entry ${summary.meta.index}`)
}

const missingStart = (path: string, lost?: string): CorruptLog =>
  new CorruptLog(
    path,
    0,
    `the file is missing${lost ? `, and with it ${lost}` : ''}`,
    REMEDY_FOR_START,
  )

const missingSegment = (directory: string, number: number): CorruptLog =>
  corrupt(join(directory, segmentName(number)), 0, 'the file is missing')

/** Value of `lastIndex` until the first entry is read: after compaction, that entry may have any index. */
const UNKNOWN_INDEX = Infinity

/** Collects the content of a log, segment by segment. */
class LogReader implements LoadedLog {
  logId: bigint | undefined
  cluster: string | undefined
  readonly segments: SegmentSummary[] = []
  readonly state = emptyLogState()
  readonly batches: Batch[] = []
  sequence = 0
  tail: Buffer | undefined
  torn: Torn | undefined
  shortfall: Shortfall | undefined
  /** Highest index in the current segment. */
  #lastIndex = 0

  /** @param firstSegment Number of the first segment that was not compacted. */
  constructor(
    readonly snapshot: SnapshotSummary | undefined,
    readonly leftovers: readonly string[],
    private readonly firstSegment: number,
    /** The error for the gap before that segment, which counts unless the snapshot covers it. */
    private readonly gap?: CorruptLog,
  ) {
    this.state.snapshot = snapshot?.meta
    if (firstSegment !== 1) this.state.lastIndex = UNKNOWN_INDEX
  }

  /** A copy in two passes keeps segments that a compaction has deleted meanwhile. So the log may begin anew after a gap. */
  readerFor(path: string, number: number, header: SegmentHeader): LogReader {
    if (header.number !== number) throw corrupt(path, 0, `the file holds segment ${header.number}`)
    if (header.logId !== (this.logId ?? header.logId))
      throw corrupt(path, 0, 'the file belongs to another log')
    const gap = this.#gapBefore(path, header)
    if (gap === undefined) return this
    if (this.snapshot === undefined || number === 1 || header.firstSequence <= this.sequence)
      throw gap
    const leftovers = [...this.leftovers, ...this.segments.map(({ file }) => file)]
    return new LogReader(this.snapshot, leftovers, number, gap)
  }

  readSegment(path: string, header: SegmentHeader, bytes: Buffer, isLast: boolean): void {
    const { number } = header
    this.logId = header.logId
    this.cluster = header.cluster
    this.sequence = header.firstSequence - 1
    const before = this.sequence
    this.#lastIndex = 0
    let at = SEGMENT_HEADER
    for (let record = readRecord(bytes, at); record !== undefined; record = readRecord(bytes, at)) {
      this.#readRecord(path, number, at, record)
      at = record.end
    }
    const tail = classifyTail(bytes, at, isLast ? header.size : 0)
    if (tail.type === 'corrupt') throw corrupt(path, at, tail.reason)
    if (tail.type === 'overtaken') this.shortfall = { file: path, offset: at, reason: tail.reason }
    if (tail.type === 'torn') this.torn = { file: path, offset: at, reason: tail.reason }
    this.tail = bytes.subarray(0, at)
    this.segments.push({
      file: path,
      number,
      records: this.sequence - before,
      size: bytes.length,
      used: at,
      lastIndex: this.#lastIndex,
    })
  }

  /**
   * Checks the whole log after the last segment. `before` names the missing file if the start of the log is
   * lost.
   */
  finish(before: string): void {
    const { snapshot, state, logId } = this
    if (snapshot !== undefined && snapshot.logId !== logId) {
      throw corrupt(snapshot.file, 0, 'the file belongs to another log')
    }
    if (this.firstSegment === 1) return
    // An entry replaces all from its index on. Without one, the gap may have held entries behind the snapshot.
    if (this.gap && (this.batches[0]?.index ?? Infinity) > snapshot!.meta.index + 1) throw this.gap
    if (state.lastIndex === UNKNOWN_INDEX) state.lastIndex = snapshot!.meta.index
    const firstIndex = this.batches[0]?.index ?? state.lastIndex + 1
    if (firstIndex > snapshot!.meta.index + 1) {
      const lost = `entries ${snapshot!.meta.index + 1} to ${firstIndex - 1}`
      throw missingStart(before, lost)
    }
    if (this.segments.every(({ records }) => records === 0)) {
      throw missingStart(before, 'term and vote')
    }
  }

  #gapBefore(path: string, { number, firstSequence }: SegmentHeader): CorruptLog | undefined {
    const { torn, shortfall, sequence } = this
    const last = this.segments.at(-1)
    if (shortfall) return corrupt(shortfall.file, shortfall.offset, shortfall.reason)
    if (torn) return corrupt(torn.file, torn.offset, `a record is incomplete: ${torn.reason}`)
    if (last && number !== last.number + 1) return missingSegment(dirname(path), last.number + 1)
    if (firstSequence === sequence + 1 || (last === undefined && number !== 1)) return undefined
    const lost = `records ${sequence + 1} to ${firstSequence - 1} are missing`
    return corrupt(last?.file ?? path, last?.used ?? 0, lost)
  }

  #readRecord(path: string, segment: number, offset: number, record: LogRecord): void {
    const { logId, sequence } = record
    if (logId !== this.logId || record.segment !== segment || record.offset !== offset) {
      const position = `offset ${record.offset} of segment ${record.segment}`
      throw corrupt(path, offset, `the record belongs at ${position} of log ${logId.toString(16)}`)
    }
    if (sequence !== this.sequence + 1) {
      const mismatch = `found record ${sequence}, expected record ${this.sequence + 1}`
      throw corrupt(path, offset, mismatch)
    }
    this.sequence = sequence
    try {
      this.#applyContent(decodeBody(record.body))
    } catch (error) {
      if (error instanceof InvariantError || isInstance(error, RangeError)) {
        throw corrupt(path, offset, error.message)
      }
      throw error
    }
  }

  #applyContent({ ballot, reset, batches }: Content): void {
    const { term, vote } = ballot ?? this.state
    applySave(this.state, { term, vote, batches, ...(reset !== undefined && { reset }) })
    if (reset !== undefined) this.#dropEntries()
    for (const batch of batches) {
      truncateAndAppend(this.batches, batch)
      this.#lastIndex = Math.max(this.#lastIndex, lastIndexOf(batch))
    }
  }

  #dropEntries(): void {
    this.batches.length = 0
    this.#lastIndex = 0
    for (const segment of this.segments) segment.lastIndex = 0
  }
}

const corrupt = (path: string, offset: number, reason: string): CorruptLog =>
  new CorruptLog(path, offset, reason, REMEDY)
