import { addChanges, NO_CHANGES, sumOf, type Changes } from '../../../lib/comparison/changes.ts'
import type { Evidence } from '../../../lib/comparison/state.ts'
import { addFailures, outcomesSince } from '../../../lib/comparison/outcomes.ts'
import { WrongDatabase } from '../../../lib/errors.ts'
import type { AppliedBatch } from '../../../lib/events.ts'
import type { Index, Position, Term } from '../../../lib/types.ts'
import { isSeal } from '../../../lib/versions/upgrades.ts'
import { structuredCodec } from '../../codec.ts'
import type { DurableRow, DurableWrite } from '../../types/durableMachine.ts'
import { ConsumerPositions, type ConsumerPositionsPiece } from '../common/consumerPositions.ts'
import {
  DeduplicatorReader,
  RequestDeduplicator,
  type AppliedRequests,
  type TermStamp,
} from '../common/deduplication.ts'
import { batchOf, rangesOf, type RequestIdRange } from './requestIdRanges.ts'

/** Databases contain these fields: do not rename them. */
interface Checkpoint extends Position {
  readonly format: number
  readonly cluster: string | undefined
  readonly version: number
  readonly sessions: readonly unknown[]
  readonly changes?: Changes
  readonly evidence?: Evidence | undefined
}

/** The row of a transaction: its last entry, and its requests. Version 0.2 writes and reads no more than these. */
type TransactionRow = readonly [
  index: Index,
  term: Term,
  requests: readonly Requests[],
  failed?: readonly Index[],
  consumers?: ConsumerPositionsPiece | undefined,
  stamp?: TermStamp | undefined,
  changeSum?: number | undefined,
]

/** `values` has the result or error of each request that was applied, and `failed` the indexes of the errors. */
type Requests = readonly [
  index: Index,
  term: Term,
  ids: readonly RequestIdRange[],
  values: readonly unknown[],
  failed: readonly Index[],
]

const FORMAT = 1
/** The same contents in a sealed cluster. Version 0.2 refuses this number. */
const SEALED_FORMAT = 2
const CHECKPOINT = 'checkpoint'
/** Sorts in the order of the transactions, so that a database appends each row. */
const keyOf = (row: number): string => `journal/${String(row).padStart(8, '0')}`

/** Rows and requests count as this many more bytes, because each takes time at a start. */
const ROW_BYTES = 256
const REQUEST_BYTES = 4

/** Whether no row is missing. */
export function areWhole(rows: readonly DurableRow[]): boolean {
  const values = new Map(rows)
  return rows.every((_, i) => values.has(i === 0 ? CHECKPOINT : keyOf(i - 1)))
}

const codec = structuredCodec()

/**
 * What a node keeps in the database of its machine: cluster, position, version, sessions and results.
 *
 * Each transaction adds one row, however many sessions it touches. When these rows outgrow the last checkpoint, a new
 * checkpoint replaces them all. It has only the results that a session can still ask for.
 */
export class Journal {
  /** The last entry that the database has applied. Its transaction may still be open. */
  position: Position = { index: 0, term: 0 }
  deduplicator = new RequestDeduplicator()
  changes = NO_CHANGES
  #evidence: Evidence | undefined
  #cluster: string | undefined
  #version = 0
  /** The requests of the open transaction. */
  #requests: Requests[] = []
  /** Its entries that failed, with a request id or without. */
  #failed: Index[] = []
  /** Rows after the checkpoint, and their size. */
  #rows = 0
  #bytes = 0
  #checkpointBytes = 0
  #needsCheckpoint = true

  constructor(
    rows: readonly DurableRow[],
    /** Bytes of rows below which no checkpoint is due. */
    private readonly minBytes: number,
  ) {
    const values = new Map(rows)
    if (values.size === 0) return
    const read = (key: string): Uint8Array => {
      const value = values.get(key)
      if (value !== undefined) return value
      throw new WrongDatabase(
        `the database has lost rxraft's row "${key}": move it away, so that this server fetches another`,
      )
    }
    this.#loadCheckpoint(read(CHECKPOINT))
    while (this.#rows < values.size - 1) this.#replay(read(keyOf(this.#rows)))
  }

  /** The identity of the cluster whose entries the database has. */
  get cluster(): string | undefined {
    return this.#cluster
  }

  get version(): number {
    return this.#version
  }

  setCluster(cluster: string | undefined): void {
    this.#needsCheckpoint ||= cluster !== this.#cluster
    this.#cluster = cluster
  }

  setVersion(version: number): void {
    this.#version = version
    this.#needsCheckpoint = true
  }

  /** Records the hashes of the versions in force that have none yet. */
  recordHashes(ofCode: readonly string[] = []): void {
    const known = this.changes.versionHashes
    const added = ofCode.slice(known.length, this.#version)
    if (added.length === 0) return
    this.changes = { ...this.changes, versionHashes: [...known, ...added] }
    this.#needsCheckpoint = true
  }

  addChanges(index: Index, hash: number | undefined, isRegular = false): void {
    this.changes = addChanges(this.changes, index, hash, isRegular)
  }

  get evidence(): Evidence | undefined {
    return this.#evidence
  }

  setEvidence(evidence: Evidence | undefined): void {
    this.#evidence = evidence
    this.#needsCheckpoint = true
  }

  /** A recovered cluster skips `count` indexes. */
  skip(count: number): void {
    this.deduplicator.skip(count)
    this.#needsCheckpoint = true
  }

  add({ batch, results }: AppliedRequests<unknown, unknown>): void {
    const failed: Index[] = []
    const values = results.map((applied) => {
      if (applied.ok) return applied.result
      failed.push(applied.index)
      return applied.error
    })
    this.#requests.push([batch.index, batch.term, rangesOf(batch), values, failed])
    this.#bytes += batch.count * REQUEST_BYTES
  }

  /** Call it for each applied batch of any kind, in order. */
  record(applied: AppliedBatch): void {
    for (const index of this.deduplicator.record(applied)) this.#failed.push(index)
    this.#needsCheckpoint ||= isSeal(applied.batch)
  }

  /** Returns the rows of the open transaction, which ends with the entry at `position`. */
  finish(position: Position): DurableWrite[] {
    const requests = this.#requests
    this.#requests = []
    const failed = this.#failed.splice(0)
    const consumers = this.deduplicator.consumers.piece()
    const { stamp } = this.deduplicator
    const changeSum = this.changes.latest.at(-1)?.[1]
    const isDue =
      this.#needsCheckpoint || this.#bytes > Math.max(this.minBytes, this.#checkpointBytes)
    const row = isDue
      ? undefined
      : tryEncode([position.index, position.term, requests, failed, consumers, stamp, changeSum])
    if (row === undefined) return this.#checkpoint(position)
    this.#bytes += ROW_BYTES + row.length
    return [[keyOf(this.#rows++), row]]
  }

  #checkpoint({ index, term }: Position): DurableWrite[] {
    const { cluster, version, changes, evidence } = this
    const sessions = [...this.deduplicator.pieces()]
    const format = this.deduplicator.isSealed ? SEALED_FORMAT : FORMAT
    const checkpoint: Checkpoint = {
      format,
      cluster,
      version,
      index,
      term,
      sessions,
      changes,
      evidence,
    }
    const bytes = codec.encode(checkpoint)
    const deleted = Array.from({ length: this.#rows }, (_, row): DurableWrite => [
      keyOf(row),
      undefined,
    ])
    this.#rows = this.#bytes = 0
    this.#checkpointBytes = bytes.length
    this.#needsCheckpoint = false
    return [...deleted, [CHECKPOINT, bytes]]
  }

  #loadCheckpoint(bytes: Uint8Array): void {
    const { format, cluster, version, index, term, sessions, changes, evidence } = codec.decode(
      bytes,
    ) as Checkpoint
    if (format !== FORMAT && format !== SEALED_FORMAT) {
      throw new WrongDatabase(
        `the database has format ${format}, and this rxraft reads formats up to ${SEALED_FORMAT}: upgrade rxraft`,
      )
    }
    const reader = new DeduplicatorReader(index)
    for (const piece of sessions) reader.add(piece)
    this.deduplicator = reader.deduplicator
    this.position = { index, term }
    this.#cluster = cluster
    this.#version = version
    this.changes = changes ?? { ...NO_CHANGES, since: index }
    this.#evidence = evidence
    this.#checkpointBytes = bytes.length
    this.#needsCheckpoint = false
  }

  #replay(row: Uint8Array): void {
    const [index, term, requests, failed, consumers, stamp, changeSum] = codec.decode(
      row,
    ) as TransactionRow
    for (const batch of requests) this.#replayRequests(batch)
    const { deduplicator } = this
    if (stamp !== undefined) deduplicator.stamp = stamp
    this.addChanges(index, changeSum === undefined ? undefined : changeSum - sumOf(this.changes))
    if (failed === undefined) {
      deduplicator.failed.compact(index + 1)
      deduplicator.outcomes = outcomesSince(index)
      deduplicator.consumers.addCommands(index)
    } else {
      deduplicator.failed.add(this.position.index + 1, failed)
      deduplicator.outcomes = addFailures(deduplicator.outcomes, failed)
      deduplicator.consumers = new ConsumerPositions(consumers)
    }
    this.position = { index, term }
    this.#rows++
    this.#bytes += ROW_BYTES + row.length
  }

  /** The sessions see the same request ids again, and get the stored results in place of new ones. */
  #replayRequests([first, term, ids, values, failed]: Requests): void {
    const batch = batchOf(first, term, ids)
    const errors = new Set(failed)
    let next = 0
    this.deduplicator.apply(batch, (_bytes, _start, _end, index) =>
      errors.has(index)
        ? { index, term, command: undefined, ok: false, error: values[next++] }
        : { index, term, command: undefined, ok: true, result: values[next++] },
    )
    this.#bytes += batch.count * REQUEST_BYTES
  }
}

/** Returns `undefined` if a result cannot be encoded. A checkpoint can leave out that result alone. */
function tryEncode(row: TransactionRow): Uint8Array | undefined {
  try {
    return codec.encode(row)
  } catch {
    return undefined
  }
}
