import type { Checkpointer } from './checkpointer.ts'
import type { Frames } from './walFile.ts'
import type { Writer } from '../writer.ts'

/** The size of the WAL at which a checkpoint begins. SQLite cuts the file to it when it starts the WAL anew. */
export const WAL_BYTES = 8 << 20

/** Cutting a longer file would block the event loop. */
const LONG_WAL_BYTES = 4 * WAL_BYTES

/** A pass that copies fewer frames leaves little for the last one. */
const FEW_FRAMES = 4096
const MAX_PASSES = 8

/**
 * Keeps the WAL short. Checkpoints run beside the transactions. Only the last pass pauses them, because SQLite starts
 * the WAL anew only when the main file has all of it.
 *
 * Before 3.51.3, SQLite can lose commits if a checkpoint begins while a writer starts the WAL anew: the "WAL-reset bug".
 * So a pass begins only right after a commit. The main file lacks that commit until the pass ends, which rules out a reset.
 */
export class Wal {
  /** The next transaction waits for this. It stays rejected after a failed checkpoint. */
  pause: Promise<unknown> | undefined
  #phase: 'idle' | 'copying' | 'behind' | 'copied' | 'frozen' = 'idle'
  #copying: Promise<void> | undefined
  #dueBytes = WAL_BYTES
  #hasShrunk = false
  #passes = 0
  #checkpointed = 0

  constructor(
    private readonly checkpointer: Pick<Checkpointer, 'run' | 'close'>,
    private readonly writer: Pick<Writer<never, unknown>, 'excuse'>,
  ) {}

  /** `size` is that of the WAL. A database that has shrunk needs a checkpoint to cut its file. */
  afterCommit(size: number, hasShrunk = false): void {
    this.#hasShrunk ||= hasShrunk
    if (this.#phase === 'copying' || this.#phase === 'frozen') return
    if (size <= WAL_BYTES) {
      this.#phase = 'idle'
      this.#dueBytes = WAL_BYTES
    }
    if (this.#phase === 'copied' || this.#hasShrunk) {
      this.#hasShrunk = false
      this.#phase = 'idle'
      // A reader of another program can keep the WAL long: do not try again after each commit.
      this.#dueBytes = size + WAL_BYTES
      this.#pauseFor(this.#finish(size))
    } else if (size > this.#dueBytes) {
      const copying = this.#copy()
      this.#copying = copying.catch(() => this.#pauseFor(copying))
    }
  }

  async #copy(): Promise<void> {
    if (this.#phase === 'idle') this.#passes = this.#checkpointed = 0
    this.#phase = 'copying'
    const { checkpointed } = await this.checkpointer.run('passive')
    const isDone = checkpointed - this.#checkpointed < FEW_FRAMES || ++this.#passes === MAX_PASSES
    this.#checkpointed = checkpointed
    this.#phase = isDone ? 'copied' : 'behind'
  }

  #finish(size: number): Promise<unknown> {
    if (size < LONG_WAL_BYTES) return this.checkpointer.run('passive')
    return this.writer.excuse(() => this.checkpointer.run('truncate'))
  }

  #pauseFor(work: Promise<unknown>): void {
    this.pause = work.then(() => (this.pause = undefined))
    // The next transaction reports the error.
    this.pause.catch(() => {})
  }

  /** Makes one more checkpoint between two transactions, and then none until `thaw`. */
  async freeze(): Promise<Frames> {
    await this.#copying
    await this.pause
    this.#phase = 'frozen'
    for (;;) {
      const frames = await this.checkpointer.run('passive')
      if (frames.log >= 0) return frames
    }
  }

  thaw(): void {
    this.#phase = 'idle'
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#copying, this.pause])
    await this.checkpointer.close()
  }
}
