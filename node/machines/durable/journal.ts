import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import { addChanges, type Changes } from '../../../lib/protocol/comparison/state/changes.ts'
import type { Evidence } from '../../../lib/protocol/comparison/state/comparison.ts'
import { WrongDatabase } from '../../../lib/protocol/errors.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index, Position, Term } from '../../../lib/protocol/types.ts'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { structuredCodec } from '../../../lib/codec.ts'
import { isSingleUse } from '../../../lib/results/iterators.ts'
import { contains } from '../../../lib/results/search.ts'
import type { DurableRow, DurableWrite } from '../../../lib/types/durableMachine.ts'
import { applyRequests, type AppliedRequests } from '../common/deduplication.ts'
import { noFacts, record, type Facts } from '../common/facts.ts'
import { FactsReader, needsCheckpoint, piecesOf, replayRow, rowOf } from '../common/travel.ts'
import type { FactsRow } from '../common/ways.ts'
import { batchOf, rangesOf, type RequestIdRange } from './requestIdRanges.ts'
import { staleIn } from '../timers/firings.ts'
import { PendingTimers } from '../timers/pendingTimers.ts'
import { isTimerRow, takeTimerWrites, timersIn } from '../timers/timerRows.ts'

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
  failed?: FactsRow['failed'],
  consumers?: FactsRow['consumers'],
  stamp?: FactsRow['stamp'],
  changeSum?: FactsRow['changeSum'],
  others?: FactsRow,
]

/** `values` has the result or error of each request that was applied, and `failed` the indexes of the errors. */
type Requests = readonly [
  index: Index,
  term: Term,
  ids: readonly RequestIdRange[],
  values: readonly unknown[],
  failed: readonly Index[],
  /** Only for firings, which have nothing else. */
  stale?: readonly Index[],
]

/** Each level adds one, with the same contents: the releases that it keeps out refuse the number. */
const FORMAT = 1
const LATEST_FORMAT = FORMAT + LATEST_LEVEL
const CHECKPOINT = 'checkpoint'
/** Sorts in the order of the transactions, so that a database appends each row. */
const keyOf = (row: number): string => `journal/${String(row).padStart(8, '0')}`

/** Rows and requests count as this many more bytes, because each takes time at a start. */
const ROW_BYTES = 256
const REQUEST_BYTES = 4

/** Whether no row is missing. */
export function areWhole(all: readonly DurableRow[]): boolean {
  const rows = all.filter((row) => !isTimerRow(row))
  const values = new Map(rows)
  return rows.every((_, i) => values.has(i === 0 ? CHECKPOINT : keyOf(i - 1)))
}

const codec = structuredCodec()

/**
 * What a node keeps in the database of its machine: its cluster, its position and its facts.
 *
 * Each transaction adds one row, however many sessions it touches. When these rows outgrow the last checkpoint, a new
 * checkpoint replaces them all. It has only the results that a session can still ask for.
 */
export class Journal {
  /** The last entry that the database has applied. Its transaction may still be open. */
  position: Position = { index: 0, term: 0 }
  facts = noFacts()
  /** The facts at the last checkpoint. */
  #saved: Facts = { ...this.facts }
  /** The last entry that has a row. */
  #written: Index = 0
  #evidence: Evidence | undefined
  #cluster: string | undefined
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
    private readonly maxLagBytes = Infinity,
  ) {
    const values = new Map(rows.filter((row) => !isTimerRow(row)))
    this.facts.timers.unwritten = new Set()
    if (rows.length === 0) return
    const read = (key: string): Uint8Array => {
      const value = values.get(key)
      if (value !== undefined) return value
      const cause = new Error(`the database has lost rxraft's row "${key}"`)
      throw new WrongDatabase(
        `${cause.message}: move it away, so that this server fetches another`,
        { cause },
      )
    }
    this.#loadCheckpoint(read(CHECKPOINT))
    while (this.#rows < values.size - 1) this.#replay(read(keyOf(this.#rows)))
    this.facts.timers = Object.assign(timersIn(rows), { unwritten: new Set<string>() })
    this.#written = this.position.index
  }

  /** The identity of the cluster whose entries the database has. */
  get cluster(): string | undefined {
    return this.#cluster
  }

  setCluster(cluster: string | undefined): void {
    this.#needsCheckpoint ||= cluster !== this.#cluster
    this.#cluster = cluster
  }

  /** Records the hashes of the versions in force that have none yet. */
  recordHashes(ofCode: readonly string[] = []): void {
    const { changes, version } = this.facts
    const known = changes.versionHashes
    const added = ofCode.slice(known.length, version)
    if (added.length === 0) return
    this.facts.changes = { ...changes, versionHashes: [...known, ...added] }
    this.#needsCheckpoint = true
  }

  addChanges(index: Index, hash: number | undefined, isRegular = false): void {
    this.facts.changes = addChanges(this.facts.changes, index, hash, isRegular)
  }

  /** A row has only the last sum of its transaction, and a checkpoint has all. */
  keepChanges(): void {
    this.#needsCheckpoint = true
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
    this.facts.sessions.skip(count)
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

  addFirings(applied: AppliedBatch): void {
    const { index, term } = applied.batch
    this.#requests.push([index, term, [], [], [], staleIn(applied)])
  }

  /** Call it for each applied batch of any kind, in order. */
  record(applied: AppliedBatch, stamp?: Stamp): void {
    const { facts } = this
    const hadConsumers = facts.consumers.positions.size > 0
    facts.outbox.added ??= []
    for (const index of record(facts, applied, stamp, this.maxLagBytes)) this.#failed.push(index)
    // No row has the commits from before the first consumer.
    this.#needsCheckpoint ||= !hadConsumers && facts.consumers.positions.size > 0
  }

  /** Returns the rows of the open transaction, which ends with the entry at `position`. */
  finish(position: Position): DurableWrite[] {
    return [...takeTimerWrites(this.facts.timers), ...this.#ownWrites(position)]
  }

  #ownWrites(position: Position): DurableWrite[] {
    const { facts } = this
    const requests = this.#requests
    this.#requests = []
    const transaction = { first: this.#written + 1, last: position.index, failed: this.#failed }
    this.#failed = []
    this.#written = position.index
    // A checkpoint would only copy the commits that still wait.
    const liveBytes = Math.max(this.minBytes, this.#checkpointBytes, 2 * this.#waitingBytes)
    const isDue =
      this.#needsCheckpoint || needsCheckpoint(facts, this.#saved) || this.#bytes > liveBytes
    const row = isDue ? undefined : tryEncode(position, requests, rowOf(facts, transaction))
    facts.outbox.added = undefined
    if (row === undefined) return this.#checkpoint(position)
    this.#bytes += ROW_BYTES + row.length
    return [[keyOf(this.#rows++), row]]
  }

  /** Without consumers, the outbox stays in memory. */
  get #waitingBytes(): number {
    const { consumers, outbox } = this.facts
    return consumers.positions.size === 0 ? 0 : outbox.size
  }

  #checkpoint({ index, term }: Position): DurableWrite[] {
    const { cluster, evidence, facts } = this
    const { version, changes } = facts
    const sessions = [
      ...piecesOf({ ...facts, timers: new PendingTimers() }, { changes: undefined }),
    ]
    const format = FORMAT + facts.seal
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
    this.#onCheckpoint(bytes)
    return [...deleted, [CHECKPOINT, bytes]]
  }

  #loadCheckpoint(bytes: Uint8Array): void {
    const { format, cluster, version, index, term, sessions, changes, evidence } = codec.decode(
      bytes,
    ) as Checkpoint
    if (!(format >= FORMAT && format <= LATEST_FORMAT)) {
      throw new WrongDatabase(
        `the database has format ${format}, and this rxraft reads formats up to ${LATEST_FORMAT}: upgrade rxraft`,
      )
    }
    const reader = new FactsReader()
    for (const piece of sessions) reader.add(piece)
    this.facts = { ...reader.facts(index, { changes }), version }
    this.position = { index, term }
    this.#cluster = cluster
    this.#evidence = evidence
    this.#onCheckpoint(bytes)
  }

  #onCheckpoint({ length }: Uint8Array): void {
    this.#saved = { ...this.facts }
    this.#checkpointBytes = Math.max(0, length - this.#waitingBytes)
    this.#needsCheckpoint = false
  }

  #replay(row: Uint8Array): void {
    const [index, term, requests, failed, consumers, stamp, changeSum, others] = codec.decode(
      row,
    ) as TransactionRow
    for (const batch of requests) this.#replayRequests(batch)
    const span = { first: this.position.index + 1, last: index }
    this.facts = replayRow(this.facts, { ...others, failed, consumers, stamp, changeSum }, span)
    this.facts.outbox.trim(this.facts.consumers.positions, index, this.maxLagBytes, this.facts.seal)
    this.position = { index, term }
    this.#rows++
    this.#bytes += ROW_BYTES + row.length
  }

  /** The sessions see the same request ids again, and get the stored results in place of new ones. */
  #replayRequests([first, term, ids, values, failed, stale = []]: Requests): void {
    for (const index of stale) this.facts.skipped.add(index)
    const batch = batchOf(first, term, ids)
    const errors = new Set(failed)
    let next = 0
    applyRequests(this.facts, batch, (_bytes, _start, _end, index) =>
      errors.has(index)
        ? { index, term, command: undefined, ok: false, error: values[next++] }
        : { index, term, command: undefined, ok: true, result: values[next++] },
    )
    this.facts.sessions.boundResults()
    this.#bytes += batch.count * REQUEST_BYTES
  }
}

/** Returns `undefined` if a result cannot be encoded. A checkpoint can leave out that result alone. */
function tryEncode(
  { index, term }: Position,
  requests: readonly Requests[],
  { failed, consumers, stamp, changeSum, ...others }: FactsRow,
): Uint8Array | undefined {
  const row: TransactionRow = [index, term, requests, failed, consumers, stamp, changeSum, others]
  try {
    // The codec would write such an iterator as an empty object.
    return contains(requests, isSingleUse) ? undefined : codec.encode(row)
  } catch {
    return undefined
  }
}
