import type { OperatorFunction } from 'rxjs'
import type { Envelope } from '../protocol/messages.ts'
import type { DiskEvent, DiskRequest, Notice } from '../protocol/storage.ts'

/**
 * A disk, as an operator from requests to events.
 *
 * - First it emits `Loaded`: what the disk has. Notices may come before.
 * - It has one owner. While a node uses the disk, it errors before `Loaded` for every other node, in any process.
 * - It emits one `Saved` for each `Save`, in order, once that is durable.
 * - It answers requests for chunks of snapshots in an order of their own, so that a long snapshot delays no save.
 * - If it cannot save durably any more, it errors. It never retries on the same file.
 * - Unsubscribing closes it.
 *
 * ```
 * saves    --------a-b-----c|
 * storage  ---L-----a-b-----c|
 * ```
 */
export type Storage = OperatorFunction<DiskRequest, DiskEvent>

/**
 * A network, as an operator from outbound to inbound messages.
 *
 * It may lose, repeat, delay and reorder messages, but never invents or changes one. It does not error if a peer is
 * down. Unsubscribing closes all sockets.
 *
 * ```
 * outbound   --a----b------
 * transport  -----x----y---
 * ```
 */
export type Transport = OperatorFunction<Envelope, Envelope | Notice>

/** What adapters tell the dashboard and the metrics about themselves. */
export interface AdapterFacts {
  /** Where the log is. */
  readonly directory?: string
  /** With `false`, the warning about a stalled storage does not name the thread pool of Node.js. */
  readonly usesThreadPool?: boolean
  /** Folders `damaged-N` that the directory of a replica had at its start. */
  readonly damagedFolders?: number
  /** Name of the cluster. */
  readonly cluster?: string
  /** The certificates in use, and when each expires, in ms since 1970. */
  readonly certificates?: readonly { readonly what: string; readonly end: number }[]
}

/** Keeps one line of text, which says how far a node has applied its log. See docs/internals/replay.md. */
export interface BookmarkPlace {
  /** The last text that was written whole, or an earlier one. */
  readonly text: string | undefined
  /** Errors name it. */
  readonly directory?: string
  /** Runs for each batch of results, so it must not sync. Returns `true` if the text would survive the end of the process. */
  write(text: string): boolean
  close(): void
}

/**
 * A storage may have this method, which its node calls after `Loaded`. Without it, the bookmark comes in `identity.findings`,
 * up to a second late.
 */
export interface Bookmarked {
  readonly openBookmark?: () => BookmarkPlace | undefined
  /** Keeps a backup of the state that a repair replaces, and resolves with where it is. */
  readonly keepReplaced?: (backup: AsyncIterable<Uint8Array>) => Promise<string>
}

/** A storage may have this method, to learn which releases can no longer run. */
export interface Levelled {
  readonly onLevel?: (level: number) => void
}

/** A storage or a transport may have this method. */
export interface Described {
  readonly describe?: () => AdapterFacts
}
