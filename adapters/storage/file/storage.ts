import { from, Observable, type Subscriber } from 'rxjs'
import {
  DirectoryLocked,
  messageOf,
  RaftError,
  StorageError,
} from '../../../lib/protocol/errors.ts'
import type { DiskEvent, DiskRequest, Notice, Save } from '../../../lib/protocol/storage.ts'
import type { SnapshotMeta } from '../../../lib/protocol/types.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { waitForDescriptors } from './descriptors.ts'
import { DiskSpace, spaceNotice } from './diskSpace.ts'
import type { FileSystem } from './filesystem.ts'
import { lockDirectory } from './lock.ts'
import { makeDirectory, openLog, type OpenLog, type Owner } from './log/open.ts'
import { SnapshotStore, type SnapshotStoreObserver } from './snapshots/snapshotStore.ts'
import { LogWriter, type LogWriterObserver } from './log/logWriter.ts'

type Options = Owner & { readonly keepSegments?: number }

/** The file storage on any file system. */
export function fileStorage(
  files: FileSystem,
  directory: string,
  segmentSize: number,
  options: Options = {},
): Storage {
  return (request$) =>
    new Observable((subscriber) => {
      const storageRun = new FileStorageRun(files, directory, segmentSize, options, subscriber)
      subscriber.add(
        request$.subscribe({
          next: (request) => storageRun.handle(request),
          error: (error: unknown) => subscriber.error(error),
          complete: () => storageRun.onRequestsComplete(),
        }),
      )
      storageRun.run().then(
        () => subscriber.complete(),
        (error: unknown) => storageRun.onError(error),
      )
    })
}

/** One subscription, from locking the directory to releasing it. */
class FileStorageRun implements LogWriterObserver, SnapshotStoreObserver {
  /** Requests that arrived before the log was open. */
  readonly #early: DiskRequest[] = []
  #writer: LogWriter | undefined
  #snapshots: SnapshotStore | undefined
  #isFinished = false
  #close = (): void => {}
  readonly #files: FileSystem

  constructor(
    files: FileSystem,
    private readonly directory: string,
    private readonly segmentSize: number,
    private readonly options: Options,
    private readonly subscriber: Subscriber<DiskEvent>,
  ) {
    this.#files = waitForDescriptors(files, (isWaiting) =>
      subscriber.next(descriptorNotice(directory, isWaiting)),
    )
  }

  /** Resolves when all files are closed and the lock is released. */
  async run(): Promise<void> {
    const { directory, subscriber } = this
    const files = this.#files
    const unsubscribed = new Promise<void>((resolve) => subscriber.add((this.#close = resolve)))
    await makeDirectory(files, directory)
    const release = await lockDirectory(
      directory,
      () => subscriber.closed || (this.#isFinished && this.#writer !== undefined),
      () => this.onError(new DirectoryLocked(directory)),
    )
    try {
      // A variable for the open log would keep all its bytes in memory until the end.
      const parts = await this.#open(unsubscribed).then((log) => (log ? this.#start(log) : []))
      await unsubscribed
      await Promise.all(parts.map((part) => part.close()))
    } finally {
      await release()
    }
  }

  /** Opening rewrites the last segment. On a full disk it waits for space, until the node unsubscribes. */
  async #open(unsubscribed: Promise<void>): Promise<OpenLog | undefined> {
    const { directory, segmentSize, options, subscriber } = this
    const files = this.#files
    if (subscriber.closed) return undefined
    const space = new DiskSpace(from(unsubscribed), (isShort) =>
      subscriber.next(spaceNotice(directory, isShort)),
    )
    return space.wait(() => openLog(files, directory, segmentSize, options))
  }

  handle(request: DiskRequest): void {
    const writer = this.#writer
    const snapshots = this.#snapshots
    if (writer === undefined || snapshots === undefined) this.#early.push(request)
    else if (request.type === 'save') writer.push(request)
    else if (request.type === 'forget') writer.compact(request.before)
    else snapshots.push(request)
  }

  /** Completes when all requests are answered, and the directory is free. */
  onRequestsComplete(): void {
    this.#isFinished = true
    this.#completeWhenIdle()
  }

  onDurable(saves: readonly Save[]): void {
    for (const { sequence, term } of saves) {
      this.subscriber.next({ type: 'saved', sequence, term })
    }
    this.#completeWhenIdle()
  }

  onSpaceChange(isShort: boolean): void {
    this.subscriber.next(spaceNotice(this.directory, isShort))
    this.subscriber.next({ type: 'space', isShort })
  }

  onSnapshotSaved(meta: SnapshotMeta): void {
    this.#writer!.onSnapshotSaved(meta)
  }

  onEvent(event: DiskEvent): void {
    this.subscriber.next(event)
  }

  onIdle(): void {
    this.#completeWhenIdle()
  }

  onError(error: unknown): void {
    this.subscriber.error(asRaftError(error, this.directory))
  }

  /** Returns what the caller must close. */
  #start(log: OpenLog): readonly (LogWriter | SnapshotStore)[] {
    const files = this.#files
    const writer = new LogWriter(files, this.segmentSize, log, this, this.options.keepSegments)
    const snapshots = new SnapshotStore(files, log, this)
    this.subscriber.next(log.loaded)
    for (const notice of log.notices) this.subscriber.next(notice)
    if (this.subscriber.closed) return [writer, snapshots]
    this.#writer = writer
    this.#snapshots = snapshots
    for (const request of this.#early.splice(0)) this.handle(request)
    this.#completeWhenIdle()
    return [writer, snapshots]
  }

  #completeWhenIdle(): void {
    const isIdle = this.#writer?.isIdle === true && this.#snapshots?.isIdle === true
    if (this.#isFinished && isIdle) this.#close()
  }
}

const descriptorNotice = (directory: string, isWaiting: boolean): Notice => ({
  type: 'notice',
  source: 'storage',
  code: isWaiting ? 'no-descriptor' : 'descriptor-again',
  message: isWaiting
    ? `the log in ${directory} waits for a free file descriptor: raise the limit of the process (ulimit -n) or of the machine`
    : `the log in ${directory} continues: file descriptors are free again`,
})

function asRaftError(error: unknown, directory: string): RaftError {
  if (error instanceof RaftError) return error
  return new StorageError(`the log in ${directory} failed: ${messageOf(error)}`, { cause: error })
}
