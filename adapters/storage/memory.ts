import { Observable, type Subscriber } from 'rxjs'
import type { Batch } from '../../lib/protocol/batch.ts'
import type { DiskEvent, DiskRequest, Loaded, Save } from '../../lib/protocol/storage.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { BookmarkPlace, Storage } from '../../lib/types/adapterTypes.ts'
import { applySave, checkCompaction, dropBefore, emptyLogState, truncateAndAppend } from './log.ts'
import {
  readChunk,
  chunkWriter,
  type MemorySnapshot,
  type SnapshotSlot,
} from './memory/snapshots.ts'
import { pipeable } from './pipeable.ts'

/** What a memory storage keeps when its node stops. Made by {@link memoryDisk}. */
export interface MemoryDisk extends SnapshotSlot {
  /** Returns what a starting node loads. */
  read(): Loaded
  /** Throws `InvariantError` if the save contradicts what is stored. */
  write(save: Save): void
  /** Removes entries before an index. Throws `InvariantError` if no snapshot covers them. */
  forget(before: Index): void
}

/** Creates an empty disk. Its content lives as long as the object. */
export function memoryDisk(): MemoryDisk {
  const state = emptyLogState()
  const batches: Batch[] = []
  let failed: Index[] = []
  let snapshot: MemorySnapshot | undefined
  return {
    get snapshot() {
      return snapshot
    },
    set snapshot(newer) {
      snapshot = newer
      state.snapshot = newer?.mark
      failed = failed.filter((index) => index > (newer?.mark.index ?? 0))
    },
    read: () => {
      const { term, vote, identity } = state
      return {
        type: 'restored',
        term,
        vote,
        batches: [...batches],
        ...(snapshot !== undefined && { snapshot: snapshot.mark }),
        ...(identity !== undefined && { identity }),
        ...(failed.length > 0 && { failed: [...failed] }),
      }
    },
    write: (save) => {
      applySave(state, save)
      for (const index of save.failed ?? []) failed.push(index)
      if (save.reset !== undefined) batches.length = 0
      for (const batch of save.batches) truncateAndAppend(batches, batch)
    },
    forget: (before) => {
      checkCompaction(state, before)
      dropBefore(batches, before)
    },
  }
}

/**
 * Stores everything in memory, for tests and experiments: it is lost when the process ends.
 *
 * The storage is synchronous and has no timers. It emits `restored` on subscription, and each answer as soon
 * as the request arrives. To imitate a slow disk, put `delay(3)` behind it.
 *
 * ```
 * requests  --a--b--c|
 * memory    R-a--b--c|
 * ```
 *
 * Errors with `InvariantError` if a request contradicts what is stored.
 *
 * @param disk Pass the same disk to a new storage to restart a node with its data. Default: a new disk, which
 * all subscriptions of the returned storage share.
 */
export function memory(disk: MemoryDisk = memoryDisk()): Storage {
  const storage: Storage = (request$) =>
    new Observable<DiskEvent>((subscriber) => {
      const early: DiskRequest[] = []
      let isLoaded = false
      let isComplete = false
      const handle = requestListener(disk, subscriber)
      subscriber.add(
        request$.subscribe({
          next: (request) => (isLoaded ? handle(request) : early.push(request)),
          error: (error: unknown) => subscriber.error(error),
          complete: () => {
            isComplete = true
            if (isLoaded) subscriber.complete()
          },
        }),
      )
      // Emit after subscribing to the requests: the node may send some while it handles this event.
      subscriber.next(disk.read())
      for (const request of early) handle(request)
      isLoaded = true
      if (isComplete) subscriber.complete()
    })
  return pipeable(storage, { openBookmark: () => bookmarkOn(disk) }, { isInMemory: true })
}

const bookmarks = new WeakMap<MemoryDisk, string>()

const bookmarkOn = (disk: MemoryDisk): BookmarkPlace => ({
  text: bookmarks.get(disk),
  write: (text) => bookmarks.set(disk, text).has(disk),
  close: () => undefined,
})

/** Handles the requests of one subscription. An unfinished snapshot is lost when it ends. */
function requestListener(
  disk: MemoryDisk,
  subscriber: Subscriber<DiskEvent>,
): (request: DiskRequest) => void {
  const handle = requestHandler(disk)
  return (request) => {
    if (subscriber.closed) return
    let event: DiskEvent | undefined
    try {
      event = handle(request)
    } catch (error) {
      subscriber.error(error)
      return
    }
    if (event !== undefined) subscriber.next(event)
  }
}

function requestHandler(disk: MemoryDisk): (request: DiskRequest) => DiskEvent | undefined {
  const writeChunk = chunkWriter(disk)
  return (request) => {
    switch (request.type) {
      case 'save':
        disk.write(request)
        return { type: 'saved', sequence: request.sequence, term: request.term }
      case 'writeChunk':
        return writeChunk(request)
      case 'readChunk':
        return readChunk(disk, request)
      case 'forget':
        disk.forget(request.before)
        return undefined
    }
  }
}
