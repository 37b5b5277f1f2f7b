import type { Stamp } from '../protocol/entries/stamps.ts'
import type { Index, Term } from '../protocol/types.ts'
import type { NestedCommit } from './machine.ts'

/** A value, or a promise of it. */
export type Awaitable<T> = T | PromiseLike<T>

/** A committed command, with its position in the log. */
export interface DurableEntry<C> {
  readonly index: Index
  readonly term: Term
  readonly command: C
  /** For a machine with `clock`. `randomAt(stamp, index)` makes random numbers of it. */
  readonly stamp?: Stamp | undefined
}

/** What the entries of one call of `apply` share. A node always passes it. */
export interface DurableContext<C> {
  /** The version in force. The node's rows store it, so the machine need not. */
  readonly version: number
  /** The level of `node.seal` in force, or 0. A rule may change with it. */
  readonly seal?: number
  /** Decodes the command of `entries[i]` again. Use it for a second run: the first may have changed the command. */
  readonly decode: (i: number) => C
}

/** The entry of an upgrade. A node always passes it. */
export interface DurableUpgrade extends Omit<DurableEntry<never>, 'command'> {
  /** The log has this upgrade under its hash in `formerHashes`. */
  readonly isFormer?: boolean
  /** The log has this upgrade under its hash in `earlierHashes`. */
  readonly isEarlier?: boolean
  /** The log has this upgrade under its hash in `priorUpgrades`. */
  readonly isPrior?: boolean
  /** The level of `node.seal` in force, or 0. */
  readonly seal?: number
}

/** The result of a command. A retry after a restart gets a copy of it, as `structuredClone` makes one. */
export type DurableResult<R> =
  | { readonly ok: true; readonly result: R; readonly nested?: readonly NestedCommit[] }
  | { readonly ok: false; readonly error: unknown }

/** Bytes that the node keeps in the database: its position, version, sessions and results. */
export type DurableRow = readonly [key: string, value: Uint8Array]

/** Inserts or replaces a row. `undefined` deletes it. */
export type DurableWrite = readonly [key: string, value: Uint8Array | undefined]

/** The bytes of a whole database, with the node's rows. Later transactions do not change them. */
export interface DurableSnapshot {
  readonly size: number
  /** Returns exactly `length` bytes, which the node keeps. It reads within `size`, and some ranges twice. */
  read(offset: number, length: number): Awaitable<Uint8Array>
  /**
   * Looks for damage in these bytes, and returns what it has found. The node calls it once, and gives out the last byte
   * only after it. Transactions and `close` do not wait for it.
   */
  check?(): Awaitable<string | undefined>
  close(): Awaitable<void>
}

/** Why a machine waits. */
export interface DurableShortage {
  readonly lacks: 'space' | 'descriptors'
  /** The error of the last try. */
  readonly reason: string
  /** The command that ran, if one did. */
  readonly entry?: Index | undefined
}

/** For a machine that waits during a shortage, instead of throwing. A node always passes it. */
export interface DurableHost {
  /** The node is not ready, and hands over its leadership, until a call with `undefined`. */
  readonly onShortage: (shortage: DurableShortage | undefined) => void
  /** Aborts when the node stops. A call that waits must then throw. */
  readonly signal: AbortSignal
}

/** What `open` has learned about the files of a database. */
export interface DurableFindings {
  /** Why the data may have changed since `close`, without proof. The node warns, and has the servers compare their rows. */
  readonly doubt?: string | undefined
  /** Where `discard` has last put a database, also in an earlier process. `DatabaseBehind` names it. */
  readonly discarded?: string | undefined
}

/**
 * A state machine that keeps its state in a database of its own. After a restart it continues where the database is.
 *
 * A transaction is any number of calls of `apply` and `upgrade`, and then one of `commit`. After a crash the database
 * must be as some `commit` left it, and no older than the last `sync`.
 *
 * The node waits for each call before it makes the next. Only `query`, a pending `sync` or `scan`, and the methods of a snapshot
 * overlap with transactions. An error of any method but `query`, `hash`, `scan` and `rehearse` stops the node with
 * `MachineFailed`.
 */
export interface DurableMachine<C, R, Q = never, A = never> {
  /**
   * The highest version that this code knows, such as its number of migrations. The node reads it after `open`. A new
   * cluster upgrades to it with its first entry, a running one with `node.promises.upgrade()`. Default: 0.
   */
  readonly version?: number
  /**
   * Milliseconds for which a transaction stays open for further commands. Results do not wait for its commit, because
   * the log has their commands. A query ends the delay. Default: 0, so a result follows its commit.
   */
  readonly commitDelay?: number
  /**
   * Gives entries a `stamp`. A new cluster has stamps from its first entry on, an older one after `node.promises.seal()`. Read
   * after `open`. Default: `false`.
   */
  readonly clock?: boolean
  /**
   * A short hash of the upgrade to each version, from version 1 on. Servers record and compare them, and an upgrade may
   * then fail in the log. Begin with `~` if equal upgrades can have different hashes, as the text of a bundled function
   * has. Read after `open`.
   */
  readonly versionHashes?: readonly string[]
  /**
   * The `versionHashes` that release "0.2 with replicas" gave the same code. Where one differs, the machine can still run that
   * upgrade as it ran there, and does so for an entry with `isFormer`. Read after `open`.
   */
  readonly formerHashes?: readonly string[]
  /** The same for release 0.3, and an entry with `isEarlier`. Default: `versionHashes`. */
  readonly earlierHashes?: readonly string[]
  /** The same for release 0.4, and an entry with `isPrior`. `isRefused` says that 0.4 could not run the upgrade. */
  readonly priorUpgrades?: readonly { readonly hash: string; readonly isRefused: boolean }[]
  /** What errors call the upgrade to each version, such as the name of its file. Read after `open`. */
  readonly versionNames?: readonly string[]
  /** Names the database's software. Servers warn if theirs differ. Read after `open`. */
  readonly build?: string
  /** Read after `open`. */
  readonly openFindings?: DurableFindings
  /**
   * Opens or creates the database, and returns all rows in any order. Must refuse a database that is open already. If
   * it fails, the node does not call `close`.
   */
  open(host?: DurableHost): Awaitable<readonly DurableRow[]>
  /**
   * Moves the database aside after `open` has failed with the code `database-damaged`, and returns where it is. The node
   * then opens an empty one, and fills it from the log or from another server. A replica that sets its damaged log aside
   * also calls it, after `open` and `close`.
   */
  discard?(): Awaitable<string>
  /**
   * Makes the next `open` use a database in this directory, or with `undefined` the usual one. A replica with `sameHost`
   * needs it, because each process must have a database of its own.
   */
  keepIn?(directory: string | undefined): void
  /**
   * Applies commands in order, and returns one result for each. Begins a transaction unless one is open. Must be
   * deterministic. A command that fails changes nothing and has `ok: false`: throw only if the database fails. Give
   * that error the property `entry`, with the index of the command that ran.
   */
  apply(
    entries: readonly DurableEntry<C>[],
    context?: DurableContext<C>,
  ): Awaitable<readonly DurableResult<R>[]>
  /**
   * Changes the database from `version - 1` to `version`. The upgrades of one entry have a transaction of their own. If
   * one fails as it does on every server, roll that transaction back and return `{ ok: false, error }`.
   */
  upgrade?(version: number, entry?: DurableUpgrade): Awaitable<void | DurableResult<void>>
  /**
   * Hashes what the open transaction has changed, to 32 bits. The node calls it before each `commit`, and sometimes
   * earlier. Servers compare the sum over all transactions, which must not depend on where these end.
   */
  changes?(): Awaitable<number>
  /** `changes` counts only entries with a `stamp`. Servers then compare the sums of databases from version 0.2 exactly. Read after `open`. */
  readonly changesBeginAtSeal?: boolean
  /** Writes the rows in the open transaction, or in a new one, and commits it. Need not wait for the disk. */
  commit(rows: readonly DurableWrite[]): Awaitable<void>
  /** Puts all transactions on disk that were committed before the call. The node then compacts its log, or reports a failure. */
  sync(): Awaitable<void>
  /** Answers from the last committed transaction, never from an open one. */
  query?(query: Q): Awaitable<A>
  /** Like `Machine.fingerprint`. The node calls it between transactions, after the same entries on every server. */
  fingerprint?(): Awaitable<number | string>
  /** Lets the node call `fingerprint` in an open transaction too, whose rows it then includes. Default: `false`. */
  readonly fingerprintSeesOpenRows?: boolean
  /**
   * Hashes all data but the node's rows, for `node.verify()`. The node calls it between transactions. Equal data must
   * have equal hashes. Without it, `verify` lists this server as missing.
   */
  hash?(): Awaitable<number | string>
  /**
   * Like `hash`, for the comparisons that the node makes by itself: after each copy of a database, and once a day. It
   * hashes the data as it is at the call, while transactions continue, and works for about `share` of the time, such as
   * 0.1. `restore` and `close` must end it. Read after `open`.
   */
  scan?(share: number): Awaitable<number | string>
  /**
   * Tries the upgrades after version `from` up to `to` between two transactions, and rolls them back. If it throws,
   * `node.upgrade()` fails and proposes nothing. A machine with `versionHashes` needs no trial, and gets none.
   */
  rehearse?(from: number, to: number): Awaitable<void>
  /**
   * Freezes the database between two transactions, for a server that needs a copy. At most one snapshot is open. The
   * node closes it before `restore` and `close`.
   */
  snapshot(): Awaitable<DurableSnapshot>
  /**
   * Writes the next chunk of another server's snapshot beside the database. Offset 0 drops what was staged before. The
   * bytes are valid until the call ends.
   */
  stage(chunk: Uint8Array, offset: number): Awaitable<void>
  /** Replaces the database by the staged one, atomically and durably, and returns its rows. */
  restore(): Awaitable<readonly DurableRow[]>
  /** Rolls back an open transaction, and releases the database. Another node may then call `open` again. */
  close(): Awaitable<void>
}
