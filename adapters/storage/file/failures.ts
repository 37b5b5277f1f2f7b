import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { CorruptLog } from '../../../lib/protocol/errors.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { appendAll } from '../../disk/append.ts'
import { O_WRONLY, type FileSystem } from '../../disk/fileSystem.ts'
import { replaceFile } from '../../disk/publish.ts'
import { REMEDY } from './log/segment.ts'

export const FAILURES_FILE = 'failures'

/** The failed commands of a log, in a file of their own, which earlier versions ignore. */
export class FailuresFile {
  readonly #path: string
  #indexes: Index[] = []
  /** Bytes that this process has made durable. With 0, the next write replaces the file. */
  #end = 0

  constructor(
    private readonly files: FileSystem,
    private readonly directory: string,
    /** A part of each checksum, so that a file that another log has left counts for nothing. */
    private readonly logId: bigint,
  ) {
    this.#path = join(directory, FAILURES_FILE)
  }

  /** Returns the failures after entry `covered`. Skips lines that are torn or damaged. Rejects with `CorruptLog`. */
  async load(covered: Index): Promise<readonly Index[]> {
    if (!(await this.files.list(this.directory)).includes(FAILURES_FILE)) return []
    const lines = (await this.files.readFile(this.#path)).toString('latin1').split('\n')
    // The first line is durable before the file gets its name.
    if (lines.length === 1) throw new CorruptLog(this.#path, 0, 'the file is cut short', REMEDY)
    this.#indexes = lines.flatMap((line) => {
      const indexes = line.split(' ').slice(1).map(Number)
      return this.#lineOf(indexes) === `${line}\n` ? indexes : []
    })
    return this.#indexes.filter((index) => index > covered)
  }

  /** Adds failures durably, and drops those that a snapshot covers. Can be repeated after an error. */
  async add(added: readonly Index[], covered: Index): Promise<void> {
    const end = this.#end
    this.#end = 0
    if (end > 0 && this.#indexes[0]! > covered) {
      this.#end = await this.#append(added, end)
      for (const index of added) this.#indexes.push(index)
      return
    }
    const kept = this.#indexes.filter((index) => index > covered).concat(added)
    const line = Buffer.from(this.#lineOf(kept))
    await replaceFile(this.files, this.#path, line)
    this.#indexes = kept
    this.#end = line.length
  }

  /** Returns where the line ends. */
  async #append(indexes: readonly Index[], at: number): Promise<number> {
    const { files } = this
    const line = Buffer.from(this.#lineOf(indexes))
    const fd = await files.open(this.#path, O_WRONLY | files.durableFlag)
    await appendAll(files, fd, line, at).finally(() => files.close(fd))
    return at + line.length
  }

  #lineOf(indexes: readonly Index[]): string {
    const text = indexes.join(' ')
    return `${crc32(`${this.logId} ${text}`)} ${text}\n`
  }
}
