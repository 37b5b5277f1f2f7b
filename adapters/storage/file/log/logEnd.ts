import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { isFull } from '../../../../lib/protocol/errors/lackOf.ts'
import type { FollowUp } from '../../../disk/calls.ts'
import { O_CREAT, O_WRONLY, promisify, type FileSystem } from '../../../disk/fileSystem.ts'

export const LOG_END_FILE = 'log-end'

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
  return lineOf(end) === line ? end : undefined
}

/** A log without its newest segment looks like a shorter log, so its end stands outside the segments. */
export class LogEndFile {
  private constructor(
    private readonly files: FileSystem,
    private readonly path: string,
    private readonly fd: number,
  ) {}

  /** The next sync of the directory makes the name durable. */
  static async open(files: FileSystem, directory: string): Promise<LogEndFile> {
    const path = join(directory, LOG_END_FILE)
    return new LogEndFile(files, path, await files.open(path, O_WRONLY | O_CREAT))
  }

  /** Follows the write of a record. It survives the end of the process, without a sync. */
  noteOf(end: LogEnd): FollowUp {
    return { fd: this.fd, text: lineOf(end) }
  }

  /** Survives a power cut too, unless the disk is full. */
  async save(end: LogEnd): Promise<void> {
    // An older end is never wrong.
    await this.files.overwrite(this.fd, lineOf(end)).catch(() => undefined)
    await promisify((done) => this.files.datasync(this.fd, done)).catch((error: unknown) => {
      if (!isFull(error)) throw error
    })
  }

  /**
   * `rsync` skips a file with the same size and the same second, such as the last segment. One more byte at each stop
   * brings this file into the copy, where it proves what is missing.
   */
  async lengthen(): Promise<void> {
    await this.files.truncate(this.fd, (await this.files.size(this.path)) + 1)
  }

  close(): Promise<void> {
    return this.files.close(this.fd)
  }
}

function lineOf({ logId, segment, sequence }: LogEnd): string {
  const text = `${logId.toString(16)} ${segment} ${sequence}`
  return `${crc32(text)} ${text}\n`
}
