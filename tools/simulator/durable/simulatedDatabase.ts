import { fnv1a } from '../../../lib/protocol/support/fnv1a.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { structuredCodec } from '../../../lib/codec.ts'
import type {
  Awaitable,
  DurableEntry,
  DurableMachine,
  DurableResult,
  DurableSnapshot,
  DurableWrite,
} from '../../../lib/types/durableMachine.ts'
import {
  store,
  type Command,
  type Contents,
  type StoreQuery,
  type Written,
} from '../workload/store.ts'

export type DurableStore = DurableMachine<Command, Written, StoreQuery, string | undefined>

/** The store, with enough of its history to show a lost or doubled effect. */
export interface CountedStore {
  readonly contents: Contents
  /** Commands and upgrades so far. */
  readonly effects: number
  readonly lastCommand: Index
  readonly version: number
  /** The sum of the hashes of all commands' stamps. */
  readonly stamps: number
}

export const EMPTY_STORE: CountedStore = {
  contents: new Map(),
  effects: 0,
  lastCommand: 0,
  version: 0,
  stamps: 0,
}

export function afterCommand(
  before: CountedStore,
  entry: DurableEntry<Command>,
): readonly [CountedStore, Written] {
  const [contents, result] = store.apply(before.contents, entry.command, entry)
  const stamps = before.stamps + fnv1a(`${entry.stamp?.now ?? ''} ${entry.stamp?.seed ?? ''}`)
  return [
    { ...before, contents, stamps, effects: before.effects + 1, lastCommand: entry.index },
    result,
  ]
}

export const afterUpgrade = (before: CountedStore, version: number): CountedStore => ({
  ...before,
  version,
  effects: before.effects + 1,
})

/** The database after a transaction. */
interface Image {
  readonly data: CountedStore
  readonly rows: ReadonlyMap<string, Uint8Array>
}

/** A method of the machine, or `read` of its snapshot. */
export type Call = Exclude<keyof DurableStore, 'version' | 'commitDelay' | 'rehearse'> | 'read'

/** Decides when a call has its effect, when it returns, and whether it fails. */
export type Perform = <T>(call: Call, effect: () => T) => Awaitable<T>

const codec = structuredCodec()

/** A database in memory that can lose the transactions after its last sync. Throws if a node breaks the contract. */
export class SimulatedDatabase {
  /** The first image is on disk. The others are committed, but not synced. */
  #images: Image[] = [{ data: EMPTY_STORE, rows: new Map() }]
  #transaction: CountedStore | undefined
  #staged: number[] = []
  #hasSnapshot = false

  /** `canDiffer`: a later database of another server may have fewer effects. */
  constructor(private readonly canDiffer = false) {}

  /** The store after the last commit. */
  get data(): CountedStore {
    return this.#image.data
  }

  /** The store with the effects of the open transaction. */
  get latest(): CountedStore {
    return this.#transaction ?? this.data
  }

  get #image(): Image {
    return this.#images.at(-1)!
  }

  /** Keeps the part `keep` of the unsynced transactions. Returns how many are lost. */
  losePower(keep: number): number {
    return this.#images.splice(1 + Math.floor(keep * (this.#images.length - 1))).length
  }

  /** Returns the machine of one incarnation. */
  machine(perform: Perform = (_call, effect) => effect()): DurableStore {
    const between: Perform = (call, effect) => {
      demand(this.#transaction === undefined, `${call} during a transaction`)
      return perform(call, effect)
    }
    return {
      open: () => perform('open', () => this.#open()),
      apply: (entries) => perform('apply', () => entries.map((entry) => this.#apply(entry))),
      upgrade: (version) =>
        perform('upgrade', () => {
          this.#transaction = afterUpgrade(this.latest, version)
        }),
      commit: (rows) => perform('commit', () => this.#commit(rows)),
      sync: () => {
        const image = this.#image
        return between('sync', () => this.#sync(image))
      },
      query: (key) => {
        const answer = (): string | undefined => store.query!(this.data.contents, key)
        // The simulator compares whole states without waiting.
        return typeof key === 'string' ? perform('query', answer) : answer()
      },
      fingerprint: () => between('fingerprint', () => store.fingerprint!(this.data.contents)),
      snapshot: () => between('snapshot', () => this.#snapshot(perform)),
      stage: (chunk, offset) => between('stage', () => this.#stage(chunk, offset)),
      restore: () => between('restore', () => this.#restore()),
      close: () => perform('close', () => undefined),
    }
  }

  #open(): [string, Uint8Array][] {
    this.#transaction = undefined
    this.#hasSnapshot = false
    return [...this.#image.rows].reverse()
  }

  #apply(entry: DurableEntry<Command>): DurableResult<Written> {
    const [data, result] = afterCommand(this.latest, entry)
    this.#transaction = data
    return { ok: true, result }
  }

  #commit(writes: readonly DurableWrite[]): void {
    const rows = new Map(this.#image.rows)
    for (const [key, value] of writes) {
      if (value === undefined) rows.delete(key)
      else rows.set(key, value)
    }
    this.#images.push({ data: this.latest, rows })
    this.#transaction = undefined
  }

  #sync(image: Image): void {
    demand(this.#images.includes(image), 'restore or sync during a sync')
    this.#images.splice(0, this.#images.indexOf(image))
  }

  #snapshot(perform: Perform): DurableSnapshot {
    demand(!this.#hasSnapshot, 'snapshot while another one is open')
    this.#hasSnapshot = true
    const bytes = codec.encode(this.#image)
    return {
      size: bytes.length,
      read: (offset, length) => perform('read', () => bytes.slice(offset, offset + length)),
      close: () => void (this.#hasSnapshot = false),
    }
  }

  #stage(chunk: Uint8Array, offset: number): void {
    if (offset === 0) this.#staged = []
    demand(offset === this.#staged.length, `stage at ${offset} after ${this.#staged.length} bytes`)
    for (const byte of chunk) this.#staged.push(byte)
  }

  #restore(): [string, Uint8Array][] {
    demand(!this.#hasSnapshot, 'restore while a snapshot is open')
    const image = codec.decode(Uint8Array.from(this.#staged)) as Image
    demand(
      this.canDiffer || image.data.effects >= this.data.effects,
      'restore with an older database',
    )
    this.#images = [image]
    return this.#open()
  }
}

function demand(holds: boolean, call: string): void {
  if (!holds) throw new Error(`the node called ${call}`)
}
