import type { Awaitable } from '../../../lib/types/durableMachine.ts'

export type StoredPair = readonly [key: string, value: Uint8Array]

/** Inserts or replaces a value. `undefined` deletes it. */
export type StoreWrite = readonly [key: string, value: Uint8Array | undefined]

/** An open database with sorted keys, which no other process can write to. Keys are short ASCII texts. Calls never overlap, and an error stops the node. */
export interface KeyValueStore {
  /** Returns the pairs from `first` to `last`, both included, in ascending order. The storage keeps the values. */
  read(first: string, last: string): Awaitable<Iterable<StoredPair> | AsyncIterable<StoredPair>>
  /** Makes all changes or none, and returns once they are on disk. Each key comes once. */
  write(changes: readonly StoreWrite[]): Awaitable<unknown>
  close?(): Awaitable<unknown>
}
