import type { Index, Position, RaftNode } from 'rxraft'
import type { CoordinationCommand, CoordinationQuery } from 'rxraft/coordination'
import type { ForCoordination } from './coordination.ts'
import type { Entry, Version } from './keyspace.ts'

export type { Entry, Version } from './keyspace.ts'

/**
 * Condition of a write: the key is absent, is present, or has this version. `null`: no condition.
 */
export type Condition = null | 'absent' | 'present' | Version

/**
 * Commands are tuples that begin with their type. The log stores them, so their form must never
 * change.
 */
export type Command = Write | IdempotentWrite | Time | ForCoordination<CoordinationCommand>

export type Write =
  | readonly ['put', key: string, value: Uint8Array, condition: Condition, ttl?: Ttl]
  | readonly ['delete', key: string, condition: Condition]

/** A write that servers apply once for each idempotency key. `digest` identifies its content. */
export type IdempotentWrite = readonly ['once', name: string, digest: string, write: Write]

/** Sets the time of the log, in ms, and deletes the keys that are due. */
export type Time = readonly ['time', now: number]

/** Time to live in ms, counted from `at`, which is a time of the log. */
export interface Ttl {
  readonly ttl: number
  readonly at: number
}

/**
 * Result of a write. `version` is the new version of the key. If the write failed, it is the
 * current one, or 0 if the key does not exist.
 */
export type Outcome =
  | { readonly ok: true; readonly version: Version }
  | { readonly ok: false; readonly reason: 'condition' | 'not-found'; readonly version: Version }

/** Result of a command. Those of coordination have their own type, without `ok`: they change no key. */
export type Result =
  /** `first`: entry that applied the same request before. It was not applied again. */
  | (Outcome & { readonly first?: Position; readonly expired?: undefined })
  /** The idempotency key belongs to a different write. */
  | { readonly ok: false; readonly reason: 'reused'; readonly version: Version }
  /** Result of a `time` command: the keys that expired. */
  | {
      readonly ok: true
      readonly version: Version
      readonly expired: readonly string[]
      readonly first?: undefined
    }

export type Query =
  | { readonly type: 'get'; readonly key: string }
  | List
  | { readonly type: 'clock' | 'count' | 'size' }
  | { readonly type: 'record'; readonly text: string; readonly digest: string }
  | ForCoordination<CoordinationQuery>

/** Lists keys with a prefix, ordered by their UTF-8 bytes. */
export interface List {
  readonly type: 'list'
  readonly prefix: string
  /** Start after this key. */
  readonly after: string
  /** Maximum number of keys. */
  readonly limit: number
  /** Maximum bytes of values. The first value may be larger. */
  readonly bytes: number
}

export interface Item extends Entry {
  readonly key: string
}

export interface QueryResult {
  readonly items: readonly Item[]
  /** Whether there are more keys to list. */
  readonly more: boolean
  /**
   * Index of the last command that the result includes. Watch from the next index to miss no
   * change.
   */
  readonly index: Index
  /** Time of the log, in ms. */
  readonly now: number
  /** Answer to `clock`: when the next key expires. `undefined` if no key has a TTL. */
  readonly next?: number | undefined
  /** Answer to `clock`: set once a command of coordination was applied. */
  readonly hasCoordination?: true | undefined
  /** Answer to `count`: the number of keys. */
  readonly count?: number
  /** Answer to `size`: about the memory of all data. */
  readonly bytes?: number
  /** Answer to `record`: the name under which that write was applied, if it was. */
  readonly name?: string | undefined
}

export type StoreNode = RaftNode<Command, Result, Query, QueryResult>
