import { lastIndexOf } from '../../../lib/protocol/batch.ts'
import { BATCH_BYTES } from '../../../lib/protocol/snapshots/threshold.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import {
  decodeWaiting,
  encodeWaiting,
  withUnstored,
  type Unstored,
  type Waiting,
} from './waiting.ts'
import { WaitingResults } from './waitingResults.ts'

type Positions = ReadonlyMap<string, Index>

/** Encoded batches. Snapshots contain these fields: do not rename them. */
export interface Parcel {
  readonly last: Index
  readonly commits: number
  /** Counts against `maxConsumerLagBytes`. */
  readonly size: number
  readonly bytes: Uint8Array
}

/** The outbox in a snapshot: do not rename the fields. */
export interface OutboxPiece {
  readonly base: Index
  readonly givenUp?: Index
  readonly parcels?: readonly Parcel[]
  /** So many parcels follow in pieces of their own. */
  readonly following?: number
}

/** So many waiting bytes are encoded together. A consumer that keeps up causes no encoding, and a snapshot only copies. */
const PARCEL_BYTES = 1024 * 1024

/** The first commands of a cluster can overtake the first position of its consumer. */
const FIRST_BYTES = 256 * 1024

/** A result that stays in memory counts as this many bytes, about as much as the longest iterator that is stored. */
const UNSTORED_BYTES = 32 * 1024

/** The commits that consumers have yet to handle. The log lacks their results, and does not travel with a state. */
export class Outbox {
  #base: Index
  /** A consumer before this entry was too far behind, and holds back nothing. */
  #givenUp: Index
  readonly #parcels: Fifo<Parcel>
  /** Results with long iterators, which this server keeps for its consumers. */
  readonly #unstored = new WeakMap<Parcel, Unstored>()
  #parcelSize: number
  #recent = new Fifo<Waiting>()
  #recentSize = 0
  #recentResults = new WaitingResults()
  /** Whether a recent result is an object or a text. */
  #hasReferences = false
  #opened: { readonly parcel: Parcel; readonly batches: readonly Waiting[] } | undefined
  /** Gets each added batch, for a journal. */
  added: Waiting[] | undefined

  constructor({ base, givenUp = 0, parcels = [] }: OutboxPiece = { base: 0 }) {
    this.#base = base
    this.#givenUp = givenUp
    this.#parcels = new Fifo(parcels)
    this.#parcelSize = parcels.reduce((sum, { size }) => sum + size, 0)
  }

  /** It has all commits after this entry. */
  get base(): Index {
    return this.#base
  }

  get size(): number {
    return this.#parcelSize + this.#recentSize
  }

  isWanted(positions: Positions): boolean {
    return positions.size > 0 || this.#base === 0
  }

  add(batch: Waiting): void {
    this.added?.push(batch)
    this.#recent.push(batch)
    this.#recentSize += sizeOf(batch)
    this.#recentResults.add(batch)
    if (this.#base === 0) this.#hasReferences ||= !batch.results.every(isScalar)
  }

  /** Drops what all consumers have passed, and gives up those that are too far behind. `last` is the last applied entry. */
  trim(positions: Positions, last: Index, maxBytes: number, level: number): void {
    if (positions.size === 0) {
      // Only bytes show how large results are, and no reference must outlive its caller.
      if (this.#base === 0 && this.size <= FIRST_BYTES && this.#hasReferences)
        this.#packRecent(level)
      if (this.#base > 0 || this.size > FIRST_BYTES) this.dropUpTo(last)
      return
    }
    for (;;) {
      let slowest = last
      for (const index of positions.values())
        if (index >= this.#givenUp && index < slowest) slowest = index
      this.dropUpTo(slowest)
      if (this.size <= maxBytes) break
      this.#givenUp = slowest + 1
    }
    if (this.#recentSize >= PARCEL_BYTES || this.#recentResults.areTooLarge(this.#recent))
      this.#packRecent(level)
  }

  dropUpTo(index: Index): void {
    this.#base = Math.max(this.#base, index)
    const [parcels, recent] = [this.#parcels, this.#recent]
    while (parcels.first !== undefined && parcels.first.last <= index) {
      this.#parcelSize -= parcels.shift()!.size
      if (parcels.length === 0) this.#opened = undefined
    }
    while (recent.first !== undefined && lastIndexOf(recent.first) <= index) {
      this.#recentSize -= sizeOf(recent.shift()!)
      this.#recentResults.shift()
    }
  }

  /** The batches with entries after `position`. Read them before the next entry is applied. */
  *after(position: Index): Generator<Waiting> {
    for (const parcel of this.#parcels) {
      if (parcel.last <= position) continue
      if (this.#opened?.parcel !== parcel) this.#opened = { parcel, batches: this.#open(parcel) }
      for (const batch of this.#opened.batches) if (lastIndexOf(batch) > position) yield batch
    }
    for (const batch of this.#recent) if (lastIndexOf(batch) > position) yield batch
  }

  /** Counts the commits after `position`. Of a parcel that is partly handled it counts all. */
  countAfter(position: Index): number {
    let count = 0
    for (const { last, commits } of this.#parcels) if (last > position) count += commits
    for (const batch of this.#recent) count += commitsAfter(batch, position)
    return count
  }

  piece(level: number): OutboxPiece {
    const recent = this.#recent.length === 0 ? [] : [parcelOf([...this.#recent], level)]
    return { base: this.#base, givenUp: this.#givenUp, parcels: [...this.#parcels, ...recent] }
  }

  #open(parcel: Parcel): readonly Waiting[] {
    const [batches, unstored] = [decodeWaiting(parcel.bytes), this.#unstored.get(parcel)]
    return unstored ? batches.map((batch) => withUnstored(batch, unstored)) : batches
  }

  #packRecent(level: number): void {
    if (this.#recent.length === 0) return
    const unstored: Unstored = new Map()
    const parcel = parcelOf([...this.#recent], level, unstored)
    if (unstored.size > 0) this.#unstored.set(parcel, unstored)
    this.#parcels.push(parcel)
    this.#parcelSize += parcel.size
    this.#recent = new Fifo()
    this.#recentSize = 0
    this.#recentResults = new WaitingResults()
    this.#hasReferences = false
  }
}

const isScalar = (value: unknown): boolean =>
  value === null || value === undefined || typeof value === 'number' || typeof value === 'boolean'

const sizeOf = ({ bytes }: Waiting): number => bytes.length + BATCH_BYTES

const commitsAfter = (batch: Waiting, position: Index): number =>
  Math.max(0, Math.min(batch.count, lastIndexOf(batch) - position)) -
  batch.skipped.filter((index) => index > position).length

function parcelOf(batches: readonly Waiting[], level: number, unstored?: Unstored): Parcel {
  const bytes = encodeWaiting(batches, level, unstored)
  const sum = (of: (batch: Waiting) => number) => batches.reduce((all, one) => all + of(one), 0)
  return {
    last: lastIndexOf(batches.at(-1)!),
    commits: sum((batch) => commitsAfter(batch, 0)),
    size: Math.max(bytes.length, sum(sizeOf)) + UNSTORED_BYTES * (unstored?.size ?? 0),
    bytes,
  }
}
