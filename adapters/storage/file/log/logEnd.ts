import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { isFull } from '../../../../lib/protocol/errors/lackOf.ts'
import type { FollowUp } from '../../../disk/calls.ts'
import { O_CREAT, O_WRONLY, promisify, type FileSystem } from '../../../disk/fileSystem.ts'

export const LOG_END_FILE = 'log-end'

/** The first line is shorter than this. */
const FIRST_LINE_BYTES = 64

/** How far a log has been durable. It may be older than the log, but never newer, so no crash makes it wrong. */
export interface LogEnd {
  readonly logId: bigint
  readonly segment: number
  /** Of the last record; 0 if there is none. */
  readonly sequence: number
}

/** Resolves with `undefined` for a damaged file, which proves nothing. */
export async function readLogEnd(
  files: FileSystem,
  directory: string,
): Promise<LogEnd | undefined> {
  const text = (await files.readFile(join(directory, LOG_END_FILE))).toString('latin1')
  const [line, logId, segment, sequence] = /^\d+ ([\da-f]+) (\d+) (\d+)\n/.exec(text) ?? []
  if (line === undefined) return undefined
  const end = { logId: BigInt(`0x${logId}`), segment: Number(segment), sequence: Number(sequence) }
  if (lineOf(end) !== line) return undefined
  const note = [...text.matchAll(/(?<=\n)\d{10} (\d+)\n/g)].findLast(
    ([found, later]) => `\n${found}` === noteAfter(crc32(line), Number(later)),
  )
  return note === undefined ? end : { ...end, sequence: Number(note[1]) }
}

/**
 * A log without its newest segment looks like a shorter log, so its end stands outside the segments.
 *
 * `rsync` skips a file with the same size and the same second, such as the last segment. So each note lies one byte behind
 * the one before. That brings this file into the copy, where it proves what is missing.
 */
export class LogEndFile {
  /** Of the first line. */
  #checksum = 0
  #noteAt: number

  private constructor(
    private readonly files: FileSystem,
    private readonly fd: number,
    size: number,
  ) {
    this.#noteAt = Math.max(FIRST_LINE_BYTES, size)
  }

  /** The next sync of the directory makes the name durable. */
  static async open(files: FileSystem, directory: string): Promise<LogEndFile> {
    const path = join(directory, LOG_END_FILE)
    const size = await files.size(path).catch(() => 0)
    return new LogEndFile(files, await files.open(path, O_WRONLY | O_CREAT), size)
  }

  /** Follows the write of a record. It survives the end of the process, without a sync. */
  noteOf(sequence: number): FollowUp {
    return { fd: this.fd, text: noteAfter(this.#checksum, sequence), at: this.#noteAt++ }
  }

  /** Writes the first line, which is all that versions 0.5 and 0.6 read. */
  async write(end: LogEnd): Promise<void> {
    const line = lineOf(end)
    this.#checksum = crc32(line)
    // An older end is never wrong.
    await this.files.overwrite(this.fd, line).catch(() => undefined)
  }

  /** Survives a power cut too, unless the disk is full. */
  async save(end: LogEnd): Promise<void> {
    await this.write(end)
    await promisify((done) => this.files.datasync(this.fd, done)).catch((error: unknown) => {
      if (!isFull(error)) throw error
    })
  }

  /** For a new segment, whose name shows a copy that the log has grown. */
  async dropNotes(): Promise<void> {
    await this.files.truncate(this.fd, FIRST_LINE_BYTES).then(
      () => (this.#noteAt = FIRST_LINE_BYTES),
      () => undefined,
    )
  }

  close(): Promise<void> {
    return this.files.close(this.fd)
  }
}

function lineOf({ logId, segment, sequence }: LogEnd): string {
  const text = `${logId.toString(16)} ${segment} ${sequence}`
  return `${crc32(text)} ${text}\n`
}

/** Its checksum continues that of the first line, so another first line voids it. No note is shorter than the one before. */
const noteAfter = (checksum: number, sequence: number): string =>
  `\n${String(crc32(String(sequence), checksum)).padStart(10, '0')} ${sequence}\n`
