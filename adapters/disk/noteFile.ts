import { ask, callHere, pool, type Caller } from './calls.ts'
import { SLOW_MS } from './lateness.ts'
import { backgroundThread } from './thread.ts'

/** After a slow write the disk counts as late for so long, so that it cannot take the main thread's time in pieces. */
const REST_MS = 1_000

/** The file is synced this long after a write. */
const SYNC_MS = 1_000

/**
 * A file with one line, which is overwritten in place. The main thread does that itself, so the operating system has a line
 * before `write` returns. While the disk is late, a thread does it.
 */
export class NoteFile {
  /** The main thread opens it, because the files of another thread close when that one dies. */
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
    private readonly disk: { readonly isLate: boolean },
  ) {
    this.#open()
  }

  /** Returns `false` if the disk has failed, or is late. A late disk gets the line as soon as possible. */
  write(line: string): boolean {
    if (this.#isClosed) return false
    this.#line = line
    if (this.syncer) this.#timer ??= setTimeout(() => this.#sync(), SYNC_MS)
    const now = performance.now()
    if (this.#catchingUp === undefined && !this.#isLateAt(now)) return this.#writeHere(now)
    if (this.#fd !== undefined) this.#catchingUp ??= this.#catchUp()
    return false
  }

  #isLateAt(now: number): boolean {
    return this.disk.isLate || now < this.#restsUntil
  }

  #open(): number | undefined {
    const { O_WRONLY, O_CREAT } = process.getBuiltinModule('node:fs').constants
    return (this.#fd = callHere('open', [this.path, O_WRONLY | O_CREAT]) as number | undefined)
  }

  #writeHere(begun: number): boolean {
    const fd = this.#fd ?? this.#open()
    const written = fd === undefined ? 0 : callHere('write', [fd, this.#line, 0])
    const ended = performance.now()
    if (ended - begun > SLOW_MS) this.#restsUntil = ended + REST_MS
    return written === Buffer.byteLength(this.#line)
  }

  /** Only the latest line waits, however long the disk hangs. */
  async #catchUp(): Promise<void> {
    let written
    do {
      // After an error, the next line tries again.
      await ask(backgroundThread, 'write', this.#fd, (written = this.#line), 0).catch(() => 0)
    } while (written !== this.#line && this.#isLateAt(performance.now()))
    this.#catchingUp = undefined
    if (written !== this.#line) this.#writeHere(performance.now())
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
    if (this.#fd !== undefined) await ask(pool, 'close', this.#fd).catch(() => undefined)
  }
}
