import { Observable, type Subscriber } from 'rxjs'
import { CorruptLog, StorageError } from '../../../lib/protocol/errors.ts'
import type {
  DiskEvent,
  DiskRequest,
  Compact,
  ReadChunk,
  Save,
  WriteChunk,
} from '../../../lib/protocol/storage.ts'
import type { Ballot, SnapshotMeta, Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { VirtualClock } from '../time/virtualClock.ts'
import type { Task } from '../time/eventHeap.ts'
import { DiskImage } from './diskImage.ts'
import { SimulatedSnapshotStore } from './simulatedSnapshots.ts'

/** Receives events of a simulated disk. */
export interface DiskObserver {
  /** The durable content has changed; `what` describes how. */
  durable(what: string): void
  wiped(): void
  /** A prepared fault has hit an operation. */
  faultStruck(fault: 'failFsync' | 'fillDisk' | 'garbleChunk'): void
}

/** Returns how long a sync takes, in ms. */
export type SyncTime = (chance: Prng) => Millis

/** A solid-state disk: 0.2 ms to 1 ms, rarely up to 5 ms. */
const ssdSyncTime: SyncTime = (chance) =>
  chance.is(0.02) ? chance.between(2, 5) : chance.between(0.2, 1)

/** A server's subscription to the disk. */
interface Handle {
  readonly subscriber: Subscriber<DiskEvent>
  readonly deliver: (run: () => void) => void
}

/** Bytes per chunk when a snapshot is read. */
const CHUNK_BYTES = 4096

/** Probability that entries are removed when the server compacts. Real disks may keep them, too. */
const COMPACT_PROBABILITY = 0.5

/**
 * A disk in virtual time. Saves that arrive during a sync share the next one. A power failure loses unsynced
 * saves, completely or in part. Snapshots are written at the same time as saves.
 */
export class SimulatedDisk {
  readonly image = new DiskImage()
  readonly #snapshots: SimulatedSnapshotStore
  #isUnreadable = false
  #handle: Handle | undefined
  /** Unsynced saves, oldest first. The current sync covers the first `#syncing` of them. */
  #unsynced: Save[] = []
  #syncing = 0
  #sync: Task | undefined
  #slowness: Millis = 0
  #isStalled = false
  #isFull = false
  #isSpaceShort = false
  #failsNext: { readonly keep: number } | undefined
  #onNextSync: (() => void) | undefined
  readonly #pendingFaults = new Set<Task>()
  #onNextChunk: { readonly disturb: () => void; readonly isEnd: boolean } | undefined

  constructor(
    readonly id: NodeId,
    private readonly clock: VirtualClock,
    private readonly chance: Prng,
    private readonly observer: DiskObserver,
    private readonly syncTime: SyncTime = ssdSyncTime,
    chunkBytes = CHUNK_BYTES,
  ) {
    const host = {
      durationOf: (request: WriteChunk | ReadChunk) => this.#duration(request),
      isFull: () => this.#isFull,
      failsSync: () => this.#failsSync(),
      failRead: () => this.#fail(this.#corrupt('snapshot'), 1),
      emit: (event: DiskEvent) => {
        if (event.type === 'chunkRefused' && this.#isFull) observer.faultStruck('fillDisk')
        this.#emit(event)
      },
      onStored: ({ index, term }: SnapshotMeta) =>
        observer.durable(`has snapshot ${index}@${term}`),
      onCorrupted: () => observer.faultStruck('garbleChunk'),
    }
    this.#snapshots = new SimulatedSnapshotStore(clock, this.image, host, chunkBytes)
  }

  /** Whether the log or the snapshot can no longer be read. */
  get isCorrupt(): boolean {
    return this.#isUnreadable || this.image.isDamaged
  }

  /** Number of snapshots that were completed, by origin. */
  get snapshots(): SimulatedSnapshotStore['counts'] {
    return this.#snapshots.counts
  }

  /** Returns the storage of a server, which receives its events through `post`. */
  open(deliver: (run: () => void) => void): Storage {
    return (requests) =>
      new Observable<DiskEvent>((subscriber) => {
        const handle: Handle = { subscriber, deliver }
        this.#handle = handle
        const opening = this.clock.after(this.syncTime(this.chance), () => {
          deliver(() => this.#load(handle))
        })
        subscriber.add(() => {
          this.clock.cancel(opening)
          if (this.#handle === handle) this.#handle = undefined
        })
        subscriber.add(
          requests.subscribe({
            next: (request) => {
              if (this.#handle === handle) this.#onRequest(request)
            },
            error: (error: unknown) => subscriber.error(error),
          }),
        )
      })
  }

  slow(ms: Millis): void {
    this.#slowness = ms
  }

  stall(isStalled: boolean): void {
    this.#isStalled = isStalled
    // A disk that blocks the log may still serve snapshots.
    this.#snapshots.stall(isStalled && this.chance.is(0.5))
    if (!isStalled && this.#syncing > 0 && this.#sync === undefined) this.#startSync()
  }

  fill(isFull: boolean): void {
    this.#isFull = isFull
  }

  /** Reports whether the disk has space for new entries. A starting server gets the current state, too. */
  setSpaceShort(isShort: boolean): void {
    if (isShort === this.#isSpaceShort) return
    this.#isSpaceShort = isShort
    this.#emit({ type: 'space', isShort })
  }

  /** Lets the next sync fail, with the part `keep` of the unsynced data on disk. */
  failNextSync(keep: number): void {
    this.#failsNext = { keep }
  }

  /** Calls `disturb` during a sync: at once if data is unsynced, otherwise in the next sync. */
  duringSync(disturb: () => void): void {
    if (this.#unsynced.length > 0) disturb()
    else this.#onNextSync = disturb
  }

  /**
   * Calls `disturb` while the next chunk of a snapshot is written or read. With `isEnd` it waits for the last
   * chunk of another server's snapshot.
   */
  duringChunk(disturb: () => void, isEnd: boolean): void {
    this.#onNextChunk = { disturb, isEnd }
  }

  /** Flips a bit in the next snapshot from another server, before it is stored. */
  corruptNextChunk(): void {
    this.#snapshots.corruptNext(true)
  }

  /** Flips a bit of the log, which can no longer be read. */
  flipBit(): void {
    this.#isUnreadable = true
  }

  /** Flips a bit of the snapshot, if there is one. The next read fails. */
  flipSnapshot(): boolean {
    this.image.isDamaged = this.image.snapshot !== undefined
    return this.image.isDamaged
  }

  /**
   * Ends the server's subscription, as after a crash. The part `keep` of the unsynced data is on disk, and
   * `keep` is also the probability that a fully written snapshot is.
   */
  lose(keep: number): void {
    this.#clearFaults()
    if (this.#sync !== undefined) this.clock.cancel(this.#sync)
    const unsynced = this.#unsynced
    this.#sync = undefined
    this.#syncing = 0
    this.#unsynced = []
    this.#handle = undefined
    this.#snapshots.lose(() => this.chance.is(keep))
    for (const save of tearSaves(unsynced, keep, this.image)) this.#makeDurable(save)
  }

  /** Stores a save before the server starts for the first time. */
  preload(save: Save): void {
    this.#makeDurable(save)
  }

  wipe(): void {
    this.image.wipe()
    this.observer.wiped()
  }

  /** Ends all faults. Lost data stays lost. */
  repair(): void {
    this.#failsNext = undefined
    this.#onNextSync = undefined
    this.#onNextChunk = undefined
    this.#snapshots.corruptNext(false)
    this.#clearFaults()
    this.slow(0)
    this.fill(false)
    this.setSpaceShort(false)
    this.stall(false)
  }

  #load({ subscriber }: Handle): void {
    if (this.isCorrupt) return subscriber.error(this.#corrupt('disk'))
    subscriber.next(this.image.read())
    if (this.#isSpaceShort) subscriber.next({ type: 'space', isShort: true })
  }

  #onRequest(request: DiskRequest): void {
    switch (request.type) {
      case 'save':
        return this.#save(request)
      case 'writeChunk':
        return this.#snapshots.write(request)
      case 'readChunk':
        return this.#snapshots.read(request)
      case 'forget':
        return this.#compact(request)
    }
  }

  /** Servers compact only what they no longer need, so it does not matter when that happens. */
  #compact({ before }: Compact): void {
    try {
      if (this.chance.is(COMPACT_PROBABILITY)) this.image.compact(before)
    } catch (error) {
      this.#fail(error, 1)
    }
  }

  #save(save: Save): void {
    if (this.#isFull) {
      this.observer.faultStruck('fillDisk')
      return this.#fail(new StorageError('no space left on the disk'), 0)
    }
    this.#unsynced.push(save)
    if (this.#syncing === 0) this.#beginSync()
  }

  #beginSync(): void {
    this.#syncing = this.#unsynced.length
    if (this.#syncing > 0 && !this.#isStalled) this.#startSync()
  }

  #startSync(): void {
    this.#sync = this.clock.after(this.#duration(), () => this.#endSync())
  }

  /** Returns how long the next operation takes. A prepared fault strikes while it runs. */
  #duration(chunk?: WriteChunk | ReadChunk): Millis {
    const time = this.syncTime(this.chance) + this.#slownessOf(chunk)
    const disturb = chunk === undefined ? this.#faultDuringSync() : this.#faultDuringChunk(chunk)
    if (disturb === undefined) return time
    this.#pendingFaults.add(this.clock.after(time * this.chance.next(), disturb))
    return time
  }

  /** Chunks are delayed less than syncs. */
  #slownessOf(chunk: WriteChunk | ReadChunk | undefined): Millis {
    if (this.#slowness === 0 || chunk === undefined) return this.#slowness
    return this.#slowness * this.chance.next()
  }

  #faultDuringSync(): (() => void) | undefined {
    const disturb = this.#onNextSync
    this.#onNextSync = undefined
    return disturb
  }

  #faultDuringChunk(chunk: WriteChunk | ReadChunk): (() => void) | undefined {
    const isEnd = chunk.type === 'writeChunk' && chunk.checksum !== undefined
    if (this.#onNextChunk === undefined || (this.#onNextChunk.isEnd && !isEnd)) return undefined
    const { disturb } = this.#onNextChunk
    this.#onNextChunk = undefined
    return disturb
  }

  #endSync(): void {
    this.#sync = undefined
    if (this.#handle === undefined || this.#isStalled || this.#failsSync()) return
    const synced = this.#unsynced.splice(0, this.#syncing)
    for (const save of synced) this.#makeDurable(save)
    this.#beginSync()
    for (const { sequence, term } of synced) this.#emit({ type: 'saved', sequence, term })
  }

  /** Cancels faults that were to strike during an operation. */
  #clearFaults(): void {
    for (const task of this.#pendingFaults) this.clock.cancel(task)
    this.#pendingFaults.clear()
  }

  #failsSync(): boolean {
    if (this.#failsNext === undefined) return false
    const { keep } = this.#failsNext
    this.#failsNext = undefined
    this.observer.faultStruck('failFsync')
    this.#fail(new StorageError('the sync failed'), keep)
    return true
  }

  #emit(event: DiskEvent): void {
    const handle = this.#handle
    handle?.deliver(() => handle.subscriber.next(event))
  }

  #fail(error: unknown, keep: number): void {
    const handle = this.#handle
    this.lose(keep)
    handle?.deliver(() => handle.subscriber.error(error))
  }

  #corrupt(what: string): CorruptLog {
    const remedy = 'Remove this server from the cluster and add it again under a new id.'
    return new CorruptLog(`${what} of ${this.id}`, 0, 'bad checksum', remedy)
  }

  #makeDurable(save: Save): void {
    this.image.write(save)
    const { term, vote, lastIndex } = this.image
    const saved = `${save.sequence}+${save.batches.length}`
    this.observer.durable(`saved ${saved} ${term} ${vote ?? '-'} ${lastIndex}`)
  }
}

/** Returns the first part of some saves. Within a save the order is: identity, ballot, reset, batches. */
function tearSaves(saves: readonly Save[], keep: number, { term, vote }: Ballot): Save[] {
  const size = saves.reduce((sum, save) => sum + countParts(save), 0)
  let left = Math.floor(keep * size + 1e-9)
  let ballot: Ballot = { term, vote }
  const parts: Save[] = []
  for (const save of saves) {
    if (left === 0) break
    const part = firstParts(save, Math.min(countParts(save), left), ballot)
    parts.push(part)
    ballot = { term: part.term, vote: part.vote }
    left -= countParts(save)
    if (left < 0) break
  }
  return parts
}

/** Returns the first `units` parts of a save. */
function firstParts(save: Save, units: number, ballot: Ballot): Save {
  const { reset, ...rest } = save
  const head = countParts(save) - save.batches.length
  if (save.identity !== undefined && units === 1) return { ...rest, ...ballot, batches: [] }
  const batches = save.batches.slice(0, Math.max(0, units - head))
  return { ...rest, batches, ...(reset !== undefined && units >= head && { reset }) }
}

const countParts = ({ identity, reset, batches }: Save): number =>
  1 + (identity === undefined ? 0 : 1) + (reset === undefined ? 0 : 1) + batches.length
