import { ask, openInPlace, readText, type Caller } from './calls.ts'
import { noteThread } from './thread.ts'

/** The main thread waits for a write this long at most. A sound disk needs a few µs. */
const WAIT_MS = 25

/** After a late write it waits for none for so long, so that a slow disk cannot take its time in pieces. */
const REST_MS = 1_000

/** The file is synced this long after a write. */
const SYNC_MS = 1_000

/** A file with one line, which is overwritten in place. The operating system has a line before `write` returns. */
export class NoteFile {
  #fd: number | undefined
  #line = ''
  #restsUntil = -Infinity
  #catchingUp: Promise<void> | undefined
  #syncing: Promise<unknown> | undefined
  #timer: ReturnType<typeof setTimeout> | undefined
  #isClosed = false

  constructor(
    private readonly path: string,
    /** Runs the syncs, if there are any. */
    private readonly syncer: Caller | undefined,
  ) {}

  /** Resolves with the text of the file, which is empty if it cannot be read. */
  async open(): Promise<string> {
    const text = readText(noteThread, this.path).catch(() => '')
    await (this.#catchingUp = this.#catchUp())
    return text
  }

  /** Returns `false` if the disk has failed or is late. The line is then written as soon as possible. */
  write(line: string): boolean {
    if (this.#isClosed) return false
    this.#line = line
    if (this.syncer) this.#timer ??= setTimeout(() => this.#sync(), SYNC_MS)
    if (this.#catchingUp !== undefined) return false
    if (this.#fd !== undefined && performance.now() >= this.#restsUntil) {
      if (noteThread.callAndWait('write', [this.#fd, line, 0], Buffer.byteLength(line), WAIT_MS))
        return true
      this.#restsUntil = performance.now() + REST_MS
    }
    this.#catchingUp = this.#catchUp()
    return false
  }

  /** Only the latest line waits, however long the disk hangs. */
  async #catchUp(): Promise<void> {
    try {
      this.#fd ??= await openInPlace(noteThread, this.path)
      for (let written = ''; written !== this.#line;)
        await ask(noteThread, 'write', this.#fd, (written = this.#line), 0)
    } catch {
      // The next write tries again.
    }
    this.#catchingUp = undefined
  }

  #sync(): void {
    this.#timer = undefined
    if (this.#syncing) this.#timer = setTimeout(() => this.#sync(), SYNC_MS)
    else if (this.#fd !== undefined)
      this.#syncing = ask(this.syncer!, 'fdatasync', this.#fd)
        .catch(() => undefined)
        .then(() => (this.#syncing = undefined))
  }

  /** Never rejects. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    clearTimeout(this.#timer)
    await Promise.all([this.#catchingUp, this.#syncing])
    // The descriptor is gone after an error too.
    if (this.#fd !== undefined) await ask(noteThread, 'close', this.#fd).catch(() => undefined)
  }
}
