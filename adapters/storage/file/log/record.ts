import { crc32 } from 'node:zlib'
import { isPacked, type Batch } from '../../../../lib/protocol/batch.ts'
import type { Save } from '../../../../lib/protocol/storage.ts'
import type { Ballot, Position } from '../../../../lib/protocol/types.ts'
import { shortCrc32 } from '../../../../lib/support/crc32.ts'
import { checksumOf, MIN_CACHED_BYTES } from '../../../bytes/checksums.ts'
import { combineChecksums } from '../../../bytes/combineChecksums.ts'
import { CODE_OF_KIND, KIND_OF_CODE } from '../../../bytes/entryKinds.ts'
import { dataViewOf, setU64 } from '../../../bytes/views.ts'
import { MAX_INTEGER, readU53, readU64 } from '../../../../lib/protocol/support/integers.ts'
import { isZero, SECTOR } from '../sectors.ts'

/**
 * A record is what one write appends: a header, parts (ballot, reset, batches of entries) and a trailer.
 * docs/internals/file-format.md documents the bytes.
 */
export const RECORD_HEADER = 48
const RECORD_TRAILER = 8

/** Largest body of a record, in bytes. */
export const MAX_BODY = 2 ** 30

const MAGIC = 0x65527872
const TRAILER = Buffer.from('rxraft\n\xff', 'latin1')
const BALLOT_PART = 1
const ENTRIES_PART = 2
const RESET_PART = 3
const BALLOT_HEADER = 16
const ENTRIES_HEADER = 32
const RESET_LENGTH = 24

const utf8 = new TextEncoder()

/** Position of a record. Its checksum covers this, so a record is valid nowhere else. */
export interface RecordPosition {
  readonly logId: bigint
  readonly segment: number
  readonly offset: number
  /** Counts the records of a log from 1. */
  readonly sequence: number
}

/** A record with a valid checksum. Its position may still be wrong. */
export interface LogRecord extends RecordPosition {
  /** Offset after the record. */
  readonly end: number
  readonly body: Buffer
}

/** Decoded body of a record. */
export interface Content {
  readonly ballot: Ballot | undefined
  /** If set, the entries before are dropped, and the log continues after this one. */
  readonly reset: Position | undefined
  readonly batches: readonly Batch[]
}

/** Length of a record with a body of `body` bytes: a multiple of 8, so that all records begin at one. */
export const recordLength = (body: number): number =>
  RECORD_HEADER + Math.ceil(body / 8) * 8 + RECORD_TRAILER

export function bodyLength(ballot: Ballot | undefined, saves: readonly Save[]): number {
  let length =
    ballot === undefined ? 0 : BALLOT_HEADER + Buffer.byteLength(ballot.vote ?? '', 'utf8')
  if (saves[0]?.reset !== undefined) length += RESET_LENGTH
  for (const save of saves) {
    for (const batch of save.batches) length += ENTRIES_HEADER + batch.bytes.length
  }
  return length
}

/** Writes a record to the start of `target` and returns its length. Only the first save may reset the log. */
export function encodeRecord(
  target: Uint8Array,
  position: RecordPosition,
  ballot: Ballot | undefined,
  saves: readonly Save[],
): number {
  const view = dataViewOf(target)
  let at = RECORD_HEADER
  if (ballot !== undefined) at = encodeBallot(target, view, at, ballot)
  const reset = saves[0]?.reset
  if (reset !== undefined) at = encodeReset(view, at, reset)
  const start = at
  for (const save of saves) {
    for (const batch of save.batches) at = encodeBatch(target, view, at, batch)
  }
  const body = at - RECORD_HEADER
  const length = recordLength(body)
  target.fill(0, at, length - RECORD_TRAILER)
  target.set(TRAILER, length - RECORD_TRAILER)

  encodeRecordHeader(target, view, position, length, body)
  view.setUint32(4, checksumRecord(target.subarray(0, length), start, saves), true)
  return length
}

/** Writes the header, except the checksum of the whole record. */
function encodeRecordHeader(
  target: Uint8Array,
  view: DataView,
  position: RecordPosition,
  length: number,
  body: number,
): void {
  view.setUint32(0, MAGIC, true)
  view.setUint32(12, position.segment, true)
  view.setBigUint64(16, position.logId, true)
  setU64(view, 24, position.sequence)
  view.setUint32(32, position.offset, true)
  view.setUint32(36, countZeroSectors(target, 0, length, position.offset), true)
  view.setUint32(40, 0, true)
  view.setUint32(44, body, true)
  view.setUint32(8, shortCrc32(target.subarray(12, RECORD_HEADER)), true)
}

/** Checksum of a record whose batches begin at `at`. Reuses the cached checksums of large batches. */
function checksumRecord(record: Uint8Array, at: number, saves: readonly Save[]): number {
  let crc = 0
  let from = 8
  for (const { batches } of saves) {
    for (const { bytes } of batches) {
      const start = at + ENTRIES_HEADER
      at = start + bytes.length
      if (bytes.length < MIN_CACHED_BYTES) continue
      const before = crc32(record.subarray(from, start), crc)
      crc = combineChecksums(before, checksumOf(bytes), bytes.length)
      from = at
    }
  }
  return shortCrc32(record.subarray(from), crc)
}

function encodeBallot(target: Uint8Array, view: DataView, at: number, ballot: Ballot): number {
  const vote = ballot.vote ?? ''
  const length = utf8.encodeInto(vote, target.subarray(at + BALLOT_HEADER)).written
  view.setUint32(at, BALLOT_PART | ((ballot.vote === undefined ? 0 : 1) << 8), true)
  view.setUint32(at + 4, length, true)
  setU64(view, at + 8, ballot.term)
  return at + BALLOT_HEADER + length
}

function encodeReset(view: DataView, at: number, { index, term }: Position): number {
  view.setUint32(at, RESET_PART, true)
  view.setUint32(at + 4, 0, true)
  setU64(view, at + 8, index)
  setU64(view, at + 16, term)
  return at + RESET_LENGTH
}

function encodeBatch(target: Uint8Array, view: DataView, at: number, batch: Batch): number {
  view.setUint32(at, ENTRIES_PART | (CODE_OF_KIND[batch.kind] << 8), true)
  view.setUint32(at + 4, batch.count, true)
  setU64(view, at + 8, batch.index)
  setU64(view, at + 16, batch.term)
  view.setUint32(at + 24, batch.bytes.length, true)
  view.setUint32(at + 28, 0, true)
  target.set(batch.bytes, at + ENTRIES_HEADER)
  return at + ENTRIES_HEADER + batch.bytes.length
}

/** Returns the record at `at`, or `undefined` if it is incomplete or damaged. */
export function readRecord(bytes: Buffer, at: number): LogRecord | undefined {
  if (at + RECORD_HEADER > bytes.length || bytes.readUInt32LE(at) !== MAGIC) return undefined
  const body = bytes.readUInt32LE(at + 44)
  const end = at + recordLength(body)
  if (end > bytes.length) return undefined
  if (crc32(bytes.subarray(at + 8, end)) !== bytes.readUInt32LE(at + 4)) return undefined
  return {
    logId: bytes.readBigUInt64LE(at + 16),
    segment: bytes.readUInt32LE(at + 12),
    offset: bytes.readUInt32LE(at + 32),
    sequence: readU64(bytes, at + 24),
    end,
    body: bytes.subarray(at + RECORD_HEADER, at + RECORD_HEADER + body),
  }
}

/** Header of a record whose body may be damaged. */
export interface RecordHeader {
  readonly end: number
  /** Number of sectors in the body that were zeros when they were written. */
  readonly zeroSectors: number
}

/** Returns the header at `at`, or `undefined` if it is damaged. The body is not checked. */
export function readHeader(bytes: Buffer, at: number): RecordHeader | undefined {
  if (at + RECORD_HEADER > bytes.length || bytes.readUInt32LE(at) !== MAGIC) return undefined
  const checksum = crc32(bytes.subarray(at + 12, at + RECORD_HEADER))
  if (checksum !== bytes.readUInt32LE(at + 8)) return undefined
  return {
    end: at + recordLength(bytes.readUInt32LE(at + 44)),
    zeroSectors: bytes.readUInt32LE(at + 36),
  }
}

/** Decodes a body; the batches are views of it. Throws `RangeError` if it is malformed. */
export function decodeBody(body: Buffer): Content {
  let ballot: Ballot | undefined
  let reset: Position | undefined
  const batches: Batch[] = []
  let at = 0
  while (at < body.length) {
    const type = body[at]!
    if (type === BALLOT_PART) {
      ballot = decodeBallot(body, at)
      at += BALLOT_HEADER + body.readUInt32LE(at + 4)
    } else if (type === RESET_PART) {
      if (batches.length > 0) throw new RangeError('a reset follows entries')
      reset = { index: readCount(body, at + 8), term: readCount(body, at + 16) }
      at += RESET_LENGTH
    } else if (type === ENTRIES_PART) {
      batches.push(decodeBatch(body, at))
      at += ENTRIES_HEADER + body.readUInt32LE(at + 24)
    } else {
      throw new RangeError(`unknown part type ${type}`)
    }
  }
  if (at !== body.length) throw new RangeError('the last part is incomplete')
  return { ballot, reset, batches }
}

/** Reads an index or a term. A larger number would lose its last digits. */
function readCount(body: Buffer, at: number): number {
  const value = readU53(body, at)
  if (value < 0) throw new RangeError(`an index or a term is above ${MAX_INTEGER}`)
  return value
}

function decodeBallot(body: Buffer, at: number): Ballot {
  const start = at + BALLOT_HEADER
  const vote = body.toString('utf8', start, start + body.readUInt32LE(at + 4))
  return { term: readCount(body, at + 8), vote: body[at + 1] === 0 ? undefined : vote }
}

function decodeBatch(body: Buffer, at: number): Batch {
  const kind = KIND_OF_CODE.get(body[at + 1])
  if (kind === undefined) throw new RangeError(`unknown entry kind ${body[at + 1]}`)
  const start = at + ENTRIES_HEADER
  const batch = {
    index: readCount(body, at + 8),
    term: readCount(body, at + 16),
    kind,
    count: body.readUInt32LE(at + 4),
    bytes: body.subarray(start, start + body.readUInt32LE(at + 24)),
  }
  if (isPacked(batch.bytes, batch.count, kind)) return batch
  throw new RangeError(`the batch at ${batch.index} does not hold ${batch.count} entries`)
}

/**
 * Counts the whole sectors of a record's body that are zero. `start` and `end` are its position in `bytes`,
 * `offset` is its place in the file.
 */
export function countZeroSectors(
  bytes: Uint8Array,
  start: number,
  end: number,
  offset: number,
): number {
  const firstByte = offset + RECORD_HEADER
  let at = start + Math.ceil(firstByte / SECTOR) * SECTOR - offset
  let count = 0
  for (; at + SECTOR <= end; at += SECTOR) {
    if (bytes[at] === 0 && isZero(bytes, at, at + SECTOR)) count++
  }
  return count
}

/**
 * Whether the record's last byte is zero, so that its trailer was never written. No single bit flip can cause
 * that.
 */
export const lacksTrailer = (bytes: Buffer, end: number): boolean => bytes[end - 1] === 0
