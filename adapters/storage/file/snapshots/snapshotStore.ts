import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { CorruptLog, messageOf } from '../../../../lib/protocol/errors.ts'
import type {
  ChunkRead,
  ChunkRefused,
  ChunkWritten,
  Notice,
  ReadChunk,
  WriteChunk,
} from '../../../../lib/protocol/storage.ts'
import type { NodeId, SnapshotMeta } from '../../../../lib/protocol/types.ts'
import {
  appendChunk,
  lostChunk,
  missingChunk,
  isComplete,
  type PartialSnapshot,
} from '../../chunks.ts'
import { Shortage } from '../../../disk/shortage.ts'
import { removeIfThere, type FileSystem } from '../../../disk/fileSystem.ts'
import { isFull } from '../../../../lib/protocol/errors/lackOf.ts'
import { checkSnapshot } from './checkSnapshot.ts'
import { truncateGradually } from './truncateGradually.ts'
import type { OpenLog } from '../log/open.ts'
import { IoThrottle } from './ioThrottle.ts'
import { endingOf, snapshotName, type Ending } from './snapshotFile.ts'
import { SnapshotWriter, type SnapshotLocation } from './snapshotWriter.ts'
import { ChunkReader, type OpenSnapshot } from './snapshotReader.ts'

/** Receives the results of a {@link SnapshotStore}. */
export interface SnapshotStoreObserver {
  /** A snapshot is durable and replaces the previous one. */
  onSnapshotSaved(meta: SnapshotMeta): void
  onEvent(event: ChunkRead | ChunkRefused | ChunkWritten | Notice): void
  /** All requests are answered. */
  onIdle(): void
  /** The store has stopped. */
  onError(error: unknown): void
}

type Task = ReadChunk | WriteChunk | { readonly type: 'rename' }

/** Writes and reads snapshots chunk by chunk, while the log is written. */
export class SnapshotStore {
  readonly #waiting: Task[] = []
  #working: Promise<void> | undefined
  #isStopped = false
  readonly #throttle = new IoThrottle()
  #draft: PartialSnapshot | undefined
  #writer: SnapshotWriter | undefined

  readonly #closing = new AbortController()
  /** Waits for space without a notice, because the log is not affected. */
  readonly #space = new Shortage('space', () => {}, this.#closing.signal)

  readonly #location: SnapshotLocation
  readonly #state: OpenLog['state']
  readonly #readers = new Map<NodeId, ChunkReader>()
  #newest: OpenSnapshot | undefined
  #ending: Ending
  /** Resolves when the previous snapshots are deleted. */
  #removed = Promise.resolve()

  constructor(
    private readonly files: FileSystem,
    {
      directory,
      logId,
      directFlag,
      snapshot,
      state,
    }: SnapshotLocation & Pick<OpenLog, 'snapshot' | 'state'>,
    private readonly observer: SnapshotStoreObserver,
  ) {
    this.#location = { directory, logId, directFlag }
    this.#state = state
    this.#newest = snapshot
    this.#ending = endingOf(snapshot?.file ?? '')
  }

  /** Whether all requests are answered. */
  get isIdle(): boolean {
    return this.#working === undefined
  }

  /** Also renames the present snapshot: a server that has received one learns the level only from its content. */
  useLatestEnding(): void {
    if (this.#ending === 'state') return
    this.#ending = 'state'
    this.push({ type: 'rename' })
  }

  push(request: Task): void {
    if (this.#isStopped) return
    this.#waiting.push(request)
    this.#working ??= this.#work()
  }

  /** Waits for the chunk in progress and drops an unfinished snapshot. */
  async close(): Promise<void> {
    this.#isStopped = true
    this.#throttle.flush()
    this.#closing.abort()
    await this.#working
    await this.#removed
    await this.#writer?.discard()
    if (this.#newest !== undefined) await this.files.close(this.#newest.fd)
  }

  async #work(): Promise<void> {
    try {
      for (
        let request = this.#waiting.shift();
        request !== undefined;
        request = this.#waiting.shift()
      ) {
        const events = await this.#run(request)
        if (this.#isStopped) return
        for (const event of events) this.observer.onEvent(event)
      }
      this.#working = undefined
      this.observer.onIdle()
    } catch (error) {
      this.#fail(error)
    }
  }

  #run(task: Task): Promise<(ChunkRead | ChunkRefused | ChunkWritten | Notice)[]> {
    if (task.type === 'rename') return this.#rename().then(() => [])
    return task.type === 'readChunk' ? this.#read(task) : this.#write(task)
  }

  /** A start reads either name, so this needs no sync, and a failure leaves the rest to the next snapshot. */
  async #rename(): Promise<void> {
    const newest = this.#newest
    if (newest === undefined || endingOf(newest.file) === this.#ending) return
    const file = join(this.#location.directory, snapshotName(newest.meta.index, this.#ending))
    this.#newest = await this.files.rename(newest.file, file).then(
      () => ({ ...newest, file }),
      () => newest,
    )
  }

  async #read(request: ReadChunk): Promise<(ChunkRead | Notice)[]> {
    const { index, offset, canReplace } = request
    const newest = this.#newest
    if (newest?.meta.index !== index || offset > newest.size) return [missingChunk(request)]
    try {
      if (canReplace && offset === 0) await checkSnapshot(this.files, newest.file)
      return [await this.#readFrom(newest, request)]
    } catch (error) {
      // The message of a `CorruptLog` has the remedy for a server without a state.
      const reason = error instanceof CorruptLog ? error.reason : messageOf(error)
      return lostChunk(request, `${newest.file} is unusable (${reason})`, error)
    }
  }

  async #readFrom(newest: OpenSnapshot, { reader, index, offset }: ReadChunk): Promise<ChunkRead> {
    if (!this.#readers.has(reader)) this.#readers.set(reader, new ChunkReader(this.files, newest))
    const bytes = await this.#readers.get(reader)!.read(offset)
    const isLast = offset + bytes.length === newest.size
    if (isLast) this.#readers.delete(reader)
    const checksum = isLast ? newest.checksum : undefined
    const size = offset === 0 && !isLast && { size: newest.size }
    return { type: 'chunkRead', reader, index, offset, bytes, isLast, checksum, ...size }
  }

  async #write(chunk: WriteChunk): Promise<(ChunkRefused | ChunkWritten | Notice)[]> {
    const draft = appendChunk(this.#draft, chunk, this.#newest?.meta, crc32)
    const { index } = chunk.mark
    this.#draft = draft
    try {
      if (await this.#writeChunk(draft, chunk)) {
        return [{ type: 'chunkWritten', index, end: draft.end, isLast: chunk.isLast }]
      }
    } catch (error) {
      if (!isFull(error)) throw error
      await this.#discard()
      return [noSpaceNotice(index, error), { type: 'chunkRefused', index }]
    }
    await this.#discard()
    return [{ type: 'chunkRefused', index }]
  }

  /** Resolves with `false` if the complete snapshot does not match its checksum. */
  async #writeChunk(draft: PartialSnapshot, chunk: WriteChunk): Promise<boolean> {
    if (chunk.offset === 0) {
      await this.#writer?.discard()
      this.#writer = undefined
      // Rests make way for appends, and a log that is behind the snapshot gets none until it is whole.
      const throttle = chunk.mark.index > this.#state.lastIndex ? undefined : this.#throttle
      this.#writer = await SnapshotWriter.create(this.files, this.#location, chunk.mark, throttle)
    }
    const writer = this.#writer!
    if (chunk.isUrgent) writer.hurry()
    await writer.add(chunk.bytes)
    if (!chunk.isLast) return true
    if (!isComplete(draft, chunk)) return false
    const snapshot = await writer.finish(draft.checksum, this.#ending)
    if (snapshot.file === this.#newest?.file) await this.#replace(this.#newest, writer)
    else await writer.publish(snapshot.file)
    this.#commitSnapshot(snapshot)
    return true
  }

  /** Windows refuses a rename onto an open file. Once that is closed there is no way back, so a full disk means waiting. */
  async #replace({ fd, file }: OpenSnapshot, writer: SnapshotWriter): Promise<void> {
    this.#newest = undefined
    await this.files.close(fd)
    await writer.publish(file, (step) => this.#space.wait(step))
  }

  #commitSnapshot(snapshot: OpenSnapshot): void {
    const older = this.#newest
    this.#newest = snapshot
    this.#readers.clear()
    this.#draft = undefined
    this.#writer = undefined
    this.observer.onSnapshotSaved(snapshot.meta)
    if (older === undefined) return
    this.#removed = this.#removed
      .then(() => this.#remove(older))
      .catch((error: unknown) => this.#fail(error))
  }

  /** Deletes the previous snapshot slowly, in the background. */
  async #remove(older: OpenSnapshot): Promise<void> {
    await truncateGradually(this.files, older, this.#throttle).catch((error: unknown) => {
      // Btrfs may need space to truncate. Then delete the file at once.
      if (!isFull(error)) throw error
    })
    await this.#space.wait(() => removeIfThere(this.files, older.file))
  }

  #fail(error: unknown): void {
    this.#isStopped = true
    this.observer.onError(error)
  }

  async #discard(): Promise<void> {
    this.#draft = undefined
    await this.#writer?.discard()
    this.#writer = undefined
  }
}

const noSpaceNotice = (index: number, cause: unknown): Notice => ({
  type: 'notice',
  source: 'storage',
  code: 'snapshot-no-space',
  message: `the disk is full: the snapshot through entry ${index} is dropped, and the previous one stays`,
  cause,
})
