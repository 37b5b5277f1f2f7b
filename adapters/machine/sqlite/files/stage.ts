import { writeAll } from '../../../disk/append.ts'
import {
  backgroundFileSystem as files,
  O_CREAT,
  O_TRUNC,
  O_WRONLY,
  promisify,
} from '../../../disk/fileSystem.ts'
import { unobserved } from '../../../unobserved.ts'
import type { Waits } from './waits.ts'

/** Syncing a whole database at once would delay the log's writes. */
const SYNC_BYTES = 2 << 20

/**
 * Writes the chunks of a snapshot into a file. It gathers them in two buffers, and writes and syncs one while the other
 * fills. So a later call reports the error of a write.
 */
export class Stage {
  #file: number | undefined
  /** New memory for each chunk would make the garbage collector run in full several times a second. */
  #buffers: readonly [filling: Uint8Array, other: Uint8Array] | undefined
  /** The part of the file that is in the first buffer. */
  #start = 0
  #end = 0
  #writing: Promise<void> | undefined
  #dropping = new AbortController()

  constructor(private readonly waits: Waits) {}

  /** The chunk at offset 0 begins the file anew. */
  async add(path: string, chunk: Uint8Array, offset: number): Promise<void> {
    if (offset === 0) await this.drop()
    const flags = offset === 0 ? O_WRONLY | O_CREAT | O_TRUNC : O_WRONLY
    this.#file ??= await this.waits.run(() => files.open(path, flags))
    this.#buffers ??= [new Uint8Array(SYNC_BYTES), new Uint8Array(SYNC_BYTES)]
    if (offset !== this.#end) await this.#startWrite(offset)
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + this.#start + SYNC_BYTES - this.#end)
      this.#buffers[0].set(part, this.#end - this.#start)
      this.#end += part.length
      at += part.length
      if (this.#end === this.#start + SYNC_BYTES) await this.#startWrite()
    }
  }

  /** Waits for the write in flight, and begins the next one. Further bytes go to `next`. */
  async #startWrite(next = this.#end): Promise<void> {
    await this.#writing
    const [filled, other] = this.#buffers!
    const bytes = filled.subarray(0, this.#end - this.#start)
    const [file, start] = [this.#file!, this.#start]
    this.#writing = unobserved(this.waits.run(() => write(file, bytes, start), this.#dropping))
    this.#buffers = [other, filled]
    this.#start = this.#end = next
  }

  /** Closes the file once it has all chunks. */
  async finish(): Promise<void> {
    try {
      if (this.#file !== undefined) await this.#startWrite()
      await this.#writing
    } finally {
      const file = this.#file
      this.#file = this.#writing = this.#buffers = undefined
      this.#start = this.#end = 0
      if (file !== undefined) await files.close(file)
    }
  }

  /** Closes a file that nobody needs. */
  async drop(): Promise<void> {
    this.#dropping.abort()
    await this.finish().catch(() => {})
    this.#dropping = new AbortController()
  }
}

async function write(fd: number, bytes: Uint8Array, offset: number): Promise<void> {
  if (bytes.length > 0) await promisify((done) => writeAll(files, fd, bytes, offset, done))
  await promisify((done) => files.datasync(fd, done))
}
