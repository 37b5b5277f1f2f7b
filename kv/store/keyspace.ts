import type { Index } from 'rxraft'
import { hashOfEntry } from './hashes.ts'
import { encodeSortable, decodeSortable } from './sortableNumber.ts'
import { Tree } from './tree.ts'

/** Index of the entry that wrote the value. */
export type Version = Index

export interface Entry {
  readonly value: Uint8Array
  readonly version: Version
  /** Time at which the key expires, in ms of the log's time. `undefined` for never. */
  readonly expires?: number | undefined
}

interface Hashed extends Entry {
  readonly hash: number
}

/** All keys, and an index of those that expire. Immutable. */
export interface Keyspace {
  readonly entries: Tree<Hashed>
  /** Keys with a TTL, ordered by the time at which they expire. */
  readonly deadlines: Tree<string>
  /** Sum of the hashes of all entries, to compare two stores. */
  readonly hash: number
  /** Sum of the lengths of all keys and values. */
  readonly bytes: number
}

export const EMPTY_KEYSPACE: Keyspace = {
  entries: new Tree(),
  deadlines: new Tree(),
  hash: 0,
  bytes: 0,
}

const bytesOf = (key: string, entry: Entry | undefined): number =>
  entry === undefined ? 0 : key.length + entry.value.length

/** Writes the entry in place of `before`. May change what the same `run` has made: see `ApplyContext`. */
export function withEntry(
  contents: Keyspace,
  key: string,
  before: Hashed | undefined,
  entry: Entry,
  run?: object,
): Keyspace {
  const { value, version, expires } = entry
  const deadlines = withoutDeadline(contents, key, before)
  const hash = hashOfEntry(key, value, version, expires ?? 0)
  return {
    entries: contents.entries.with(key, { value, version, expires, hash }, run),
    deadlines: expires === undefined ? deadlines : deadlines.with(deadline(expires, key), key),
    hash: (contents.hash - (before?.hash ?? 0) + hash) | 0,
    bytes: contents.bytes - bytesOf(key, before) + bytesOf(key, entry),
  }
}

export function withoutEntry(
  contents: Keyspace,
  key: string,
  before = contents.entries.get(key),
): Keyspace {
  return {
    entries: contents.entries.without(key),
    deadlines: withoutDeadline(contents, key, before),
    hash: (contents.hash - (before?.hash ?? 0)) | 0,
    bytes: contents.bytes - bytesOf(key, before),
  }
}

const withoutDeadline = (
  { deadlines }: Keyspace,
  key: string,
  before: Entry | undefined,
): Keyspace['deadlines'] =>
  before?.expires === undefined ? deadlines : deadlines.without(deadline(before.expires, key))

const deadline = (expires: number, key: string): string => encodeSortable(expires) + key

/** The keys that are due, at most `limit`, ordered by the time at which they expire. */
export function expiredKeys({ deadlines }: Keyspace, now: number, limit: number): string[] {
  const keys: string[] = []
  for (const { key: at, value: key } of deadlines.ascend()) {
    if (decodeSortable(at) > now || keys.length === limit) break
    keys.push(key)
  }
  return keys
}
