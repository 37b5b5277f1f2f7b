import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { CorruptLog, UnknownFormat } from '../../../../lib/protocol/errors.ts'
import { BLOCK, alignUp } from '../../../disk/alignedBuffer.ts'
import { appendAll } from '../../../disk/append.ts'
import { O_RDONLY, O_RDWR, type FileSystem } from '../../../disk/fileSystem.ts'
import { replaceFile, draftOf, syncDirectory } from '../../../disk/publish.ts'
import { readU64, writeU64 } from '../../../../lib/protocol/support/integers.ts'

/**
 * Versions of the format: see docs/internals/file-format.md. A segment has the lowest one that can express
 * it.
 */
const OLDEST_VERSION = 1
const WITH_CLUSTER = 3
const WITH_SKIPS = 4
const NEWEST_VERSION = WITH_SKIPS

/** The header has a block of its own, so that no append overwrites it. */
export const SEGMENT_HEADER = BLOCK

const MAGIC = Buffer.from('rxraft\0\n', 'latin1')

const PAGE = 'docs/operate/troubleshooting.md#a-damaged-log'

/** Under its old id, a server with older files or with none could vote twice in a term. */
const REPLACE = `If the other servers have a leader, replace this one: give it a new id and a new directory. Otherwise see ${PAGE}`

export const REMEDY = `Nothing was changed. ${REPLACE}`

export const REMEDY_FOR_END = `Nothing was changed. The log lacks its latest writes, as a copy of a running server's files does. If you still have the stopped original, copy it again with 'rsync -a --checksum --delete'. ${REPLACE}`

/** The reader cannot tell a lost first segment from one that a lost snapshot had replaced. */
export const REMEDY_FOR_START =
  'Nothing was changed. A server deletes the log files that its snapshot covers, so what is lost may be ' +
  `the newest snapshot (snapshot-*) or a later log file. ${REPLACE}`

/** First block of a segment. */
export interface SegmentHeader {
  /** Counts the segments of a log from 1. */
  readonly number: number
  /** Random id of the log: detects files of other directories. */
  readonly logId: bigint
  /** Sequence number of the segment's first record, even before that is written. */
  readonly firstSequence: number
  /** Name of the cluster that the server belongs to; `undefined` if it was never configured. */
  readonly cluster?: string | undefined
  /** Whether the segment may have entries of kind `skip`, which older versions cannot read. Default: false. */
  readonly hasSkips?: boolean
  /** Bytes that the file has at least. Default: 0, as releases up to 0.3 write. */
  readonly size?: number
}

/** Offset of the name's length, and the most bytes that a name may have. */
const CLUSTER_OFFSET = 40
const CLUSTER_BYTES = 255

/** Whether a name has 1 to 255 bytes and survives UTF-8 encoding. */
export function isClusterName(name: unknown): name is string {
  if (typeof name !== 'string') return false
  const bytes = Buffer.from(name)
  return bytes.length > 0 && bytes.length <= CLUSTER_BYTES && bytes.toString() === name
}

export const segmentName = (number: number): string => `${String(number).padStart(8, '0')}.log`

/** Few logs reach such a number, but every date and timestamp has one, as in an application's `20261230.log`. */
const mayBeDate = (name: string): boolean => /^(?!00\d{6}\.)\d{8,}\.log$/.test(name)

/** Lists a directory, without the files of an application that only have the name of a segment. */
export async function listWithoutLookalikes(
  files: FileSystem,
  directory: string,
): Promise<string[]> {
  const names: string[] = []
  for (const name of await files.list(directory))
    if (!mayBeDate(name) || (await hasMagic(files, join(directory, name)))) names.push(name)
  return names
}

async function hasMagic(files: FileSystem, path: string): Promise<boolean> {
  const fd = await files.open(path, O_RDONLY)
  const start = await files.read(fd, MAGIC.length, 0).finally(() => files.close(fd))
  return start.equals(MAGIC)
}

/** Numbers of the segments among these files, in order. */
export function segmentNumbers(names: readonly string[]): number[] {
  const segments = names.filter((name) => /^\d{8,}\.log$/.test(name))
  return segments.map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b)
}

/** Whether the file is a preallocated segment that is not part of the log yet. */
export const isSegmentDraft = (name: string): boolean => /^\d{8,}\.log\.new$/.test(name)

export function encodeHeader(header: SegmentHeader): Buffer {
  const block = Buffer.alloc(SEGMENT_HEADER)
  MAGIC.copy(block)
  block.writeUInt32LE(header.hasSkips ? WITH_SKIPS : WITH_CLUSTER, 12)
  block.writeUInt32LE(header.number, 16)
  block.writeUInt32LE(header.size ?? 0, 20)
  block.writeBigUInt64LE(header.logId, 24)
  writeU64(block, 32, header.firstSequence)
  block.writeUInt32LE(block.write(header.cluster ?? '', CLUSTER_OFFSET + 4), CLUSTER_OFFSET)
  block.writeUInt32LE(crc32(block.subarray(12)), 8)
  return block
}

/**
 * Overwrites the header of a segment, durably. Only the version may change: it lies in one sector, so a crash
 * leaves the old header or the new one.
 */
export function rewriteHeader(files: FileSystem, fd: number, header: SegmentHeader): Promise<void> {
  return appendAll(files, fd, encodeHeader(header))
}

/** Throws `CorruptLog` or `UnknownFormat`. */
export function decodeHeader(bytes: Buffer, path: string): SegmentHeader {
  const corrupt = (reason: string): CorruptLog => new CorruptLog(path, 0, reason, REMEDY)
  if (bytes.length < SEGMENT_HEADER) throw corrupt('the file is too short for its header')
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC)) throw corrupt('the file is not a log segment')
  if (bytes.readUInt32LE(8) !== crc32(bytes.subarray(12, SEGMENT_HEADER))) {
    throw corrupt('the checksum of the header is wrong')
  }
  const version = bytes.readUInt32LE(12)
  if (version < OLDEST_VERSION || version > NEWEST_VERSION) throw new UnknownFormat(path, version)
  return {
    number: bytes.readUInt32LE(16),
    size: bytes.readUInt32LE(20),
    logId: bytes.readBigUInt64LE(24),
    firstSequence: readU64(bytes, 32),
    cluster: version < WITH_CLUSTER ? undefined : decodeCluster(bytes),
    hasSkips: version >= WITH_SKIPS,
  }
}

function decodeCluster(bytes: Buffer): string | undefined {
  const start = CLUSTER_OFFSET + 4
  return bytes.toString('utf8', start, start + bytes.readUInt32LE(CLUSTER_OFFSET)) || undefined
}

/**
 * Preallocated file of a future segment. Its zeros are on disk, so appends do not change metadata of the file
 * system.
 */
const draftPath = (directory: string, number: number): string =>
  draftOf(join(directory, segmentName(number)))

/**
 * Preallocates a segment, which takes a while. Resolves with the open flag for writing to it: 0 if the file
 * system refuses direct writes.
 */
export async function prepareSegment(
  files: FileSystem,
  directory: string,
  number: number,
  size: number,
): Promise<number> {
  const draft = draftPath(directory, number)
  if (files.directFlag !== 0) {
    try {
      await files.preallocate(draft, size, files.directFlag)
      return files.directFlag
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error
    }
  }
  await files.preallocate(draft, size, 0)
  return 0
}

/** A sparse segment reserves no space, so the disk must have room for this many. */
const SPARE_SEGMENTS = 256

/**
 * Like {@link prepareSegment}, but leaves a hole, which reads as zeros too. Each append then costs a change of the file
 * system's metadata, but no byte is written twice.
 */
export async function prepareSparseSegment(
  files: FileSystem,
  directory: string,
  number: number,
  size: number,
): Promise<number> {
  const hasRoom = (await files.freeSpace(directory).catch(() => 0)) >= SPARE_SEGMENTS * size
  const directFlag = hasRoom ? await prepareSegment(files, directory, number, BLOCK) : 0
  // After a crash during a cached write, some file systems show old data in place of a hole.
  if (directFlag === 0) return prepareSegment(files, directory, number, size)
  const fd = await files.open(draftPath(directory, number), O_RDWR)
  await files.truncate(fd, alignUp(size)).finally(() => files.close(fd))
  return directFlag
}

/**
 * Writes a segment's own bytes over it, durably, which needs no space. A crash leaves each sector as it was. Resolves with
 * a descriptor for appends.
 */
export async function rewriteInPlace(
  files: FileSystem,
  directory: string,
  number: number,
): Promise<number> {
  const path = join(directory, segmentName(number))
  const bytes = await files.readFile(path)
  const fd = await files.open(path, O_RDWR | files.durableFlag)
  try {
    await appendAll(files, fd, bytes)
    // The last process may have ended between a rename and its sync.
    await syncDirectory(files, directory)
    return fd
  } catch (error) {
    await files.close(fd)
    throw error
  }
}

/** Deletes a preallocated segment that is not needed. Opening the log would delete it, too. */
export const discardPrepared = (
  files: FileSystem,
  directory: string,
  number: number,
): Promise<void> => files.remove(draftPath(directory, number)).catch(() => undefined)

/**
 * Turns a preallocated file into a segment with this content, atomically. Replaces an existing segment of the
 * same number. Resolves with a descriptor for appends.
 */
export async function createSegment(
  files: FileSystem,
  directory: string,
  number: number,
  content: Buffer,
  directFlag: number,
): Promise<number> {
  const path = join(directory, segmentName(number))
  await replaceFile(files, path, content, 0)
  return files.open(path, O_RDWR | files.durableFlag | directFlag)
}
