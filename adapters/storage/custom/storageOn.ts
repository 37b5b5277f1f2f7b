import { Observable, type Subscriber } from 'rxjs'
import { DirectoryLocked, RaftError, StorageError } from '../../../lib/protocol/errors.ts'
import type { DiskEvent, DiskRequest, Loaded, ReadChunk } from '../../../lib/protocol/storage.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import type { Awaitable } from '../../../lib/types/durableMachine.ts'
import { pipeable } from '../pipeable.ts'
import { checkedStore } from './checkedStore.ts'
import type { KeyValueStore } from './keyValueStore.ts'
import type { Changes } from './records.ts'
import { SoleWriter } from './soleWriter.ts'
import { StoredLog } from './storedLog.ts'
import { StoredSnapshots } from './storedSnapshots.ts'

/**
 * Makes a storage of any database with sorted keys and atomic writes. Each subscription calls `open`, after the one
 * before it has closed its store. Requests that arrive during a write share the next one.
 *
 * ```
 * requests   ---a-b-c-------|
 * storageOn  -L------a--(bc)|
 * ```
 *
 * Errors with `StorageError` if the database fails or is damaged, and with `DirectoryLocked` if another node uses this
 * storage.
 *
 * **`open` must fail while another process has the database.** If the database has no such lock, take `lockDirectory`
 * of `rxraft/storage/file`. Without a lock, a node notices a second writer at its next write and stops with
 * `StorageError`, but two writes at the same moment can damage the log.
 */
export function storageOn(open: () => Awaitable<KeyValueStore>): Storage {
  let closed = Promise.resolve()
  let user: Subscriber<DiskEvent> | undefined
  const storage: Storage = (request$) =>
    new Observable<DiskEvent>((subscriber) => {
      if (user?.closed === false) throw new DirectoryLocked('the database', false, true)
      user = subscriber
      const writer = new Writer(request$, subscriber)
      closed = closed
        .then(() => writer.run(open))
        // An observer may subscribe again while it handles the end.
        .finally(() => (user = user === subscriber ? undefined : user))
        .then(
          () => subscriber.complete(),
          (error: unknown) => subscriber.error(asStorageError(error)),
        )
    })
  return pipeable(storage, {})
}

function asStorageError(cause: unknown): RaftError {
  if (cause instanceof RaftError) return cause
  // abstract-level gives the reason, such as a held lock, only in the cause of its error.
  const reason = isInstance(cause, Error) && isInstance(cause.cause, Error) ? cause.cause : cause
  return new StorageError(`the database of the log failed: ${String(reason)}`, { cause })
}

/** Serves the requests of one subscription, with one call of the store at a time. */
class Writer {
  readonly #snapshots = new StoredSnapshots()
  readonly #log = new StoredLog(this.#snapshots)
  readonly #requests: DiskRequest[] = []
  #isComplete = false
  #wake = (): void => {}

  constructor(
    request$: Observable<DiskRequest>,
    private readonly subscriber: Subscriber<DiskEvent>,
  ) {
    subscriber.add(() => this.#wake())
    subscriber.add(
      request$.subscribe({
        next: (request) => {
          this.#requests.push(request)
          this.#wake()
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => {
          this.#isComplete = true
          this.#wake()
        },
      }),
    )
  }

  async run(open: () => Awaitable<KeyValueStore>): Promise<void> {
    if (this.subscriber.closed) return
    const store = checkedStore(await open())
    try {
      const writer = await SoleWriter.load(store)
      // A log looks damaged if another process changes it during the load.
      this.subscriber.next(await this.#load(store).finally(() => writer.check()))
      while (!this.subscriber.closed) {
        if (this.#requests.length > 0 || this.#log.canCompact) await this.#flush(store, writer)
        else if (this.#isComplete) return
        else await new Promise<void>((resolve) => (this.#wake = resolve))
      }
    } finally {
      await store.close?.()
    }
  }

  async #load(store: KeyValueStore): Promise<Loaded> {
    await this.#snapshots.load(store)
    return this.#log.load(store)
  }

  async #flush(store: KeyValueStore, writer: SoleWriter): Promise<void> {
    const changes: Changes = new Map()
    const due = this.#requests
      .splice(0)
      .flatMap((request) => this.#prepare(request, writer.id, changes) ?? [])
    this.#log.compactSome(changes)
    if (changes.size > 0) await writer.write([...changes])
    for (const item of due) {
      const events = item.type === 'readChunk' ? await this.#snapshots.read(store, item) : [item]
      for (const event of events) this.subscriber.next(event)
    }
  }

  /** Returns what follows the write: an event to emit, or a chunk to read. */
  #prepare(
    request: DiskRequest,
    writer: number,
    changes: Changes,
  ): DiskEvent | ReadChunk | undefined {
    switch (request.type) {
      case 'save':
        this.#log.save(request, writer, changes)
        return { type: 'saved', sequence: request.sequence, term: request.term }
      case 'writeChunk':
        return this.#snapshots.write(request, changes)
      case 'readChunk':
        return request
      case 'forget':
        this.#log.allowCompaction(request.before)
        return undefined
    }
  }
}
