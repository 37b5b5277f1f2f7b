import type { Index } from 'rxraft'
import {
  recordsByAge,
  recordOf,
  addRecord,
  type IdempotencyRecord,
  type IdempotencyRecords,
} from './idempotencyRecords.ts'
import { coordinationMachine } from './coordination.ts'
import { withEntry, type Keyspace, type Entry, type Version } from './keyspace.ts'
import type { Store } from './state.ts'

/**
 * A piece of a snapshot. The first one has the index and the time, then come the keys in order,
 * then the idempotency records, the oldest first, then coordination.
 */
export type Piece =
  | Head
  | readonly Row[]
  | { readonly answers: readonly RecordRow[] }
  /** `null` begins coordination, whose state may have no pieces. */
  | { readonly coordination: unknown }

/** Version 0.1.0 wrote a number: only the index. */
type Head = Index | { readonly index: Index; readonly now: number }

type Row = readonly [key: string, value: Uint8Array, version: Version, expires?: number]

type RecordRow = readonly [name: string, answered: IdempotencyRecord | undefined]

/** Maximum number of keys in one piece. */
const KEYS = 256

/** Bytes of values after which a piece ends. */
const BYTES = 64 * 1024

/** Yields the store in pieces. The store is immutable, so commands can be applied meanwhile. */
export function* snapshotPieces({
  entries,
  index,
  now,
  answers,
  coordination,
}: Store): Generator<Piece, void> {
  yield { index, now }
  yield* piecesOfEntries(entries)
  yield* piecesOfRecords(answers)
  if (coordination === undefined) return
  yield { coordination: null }
  for (const piece of coordinationMachine.snapshot(coordination)) yield { coordination: piece }
}

function* piecesOfEntries(entries: Store['entries']): Generator<Piece, void> {
  let rows: Row[] = []
  let bytes = 0
  for (const { key, value: entry } of entries.ascend()) {
    rows.push(rowOf(key, entry))
    bytes += entry.value.length
    if (rows.length < KEYS && bytes < BYTES) continue
    yield rows
    rows = []
    bytes = 0
  }
  if (rows.length > 0) yield rows
}

const rowOf = (key: string, { value, version, expires }: Entry): Row =>
  expires === undefined ? [key, value, version] : [key, value, version, expires]

function* piecesOfRecords(all: Store['answers']): Generator<Piece, void> {
  let answers: RecordRow[] = []
  for (const row of recordsByAge(all)) {
    answers.push(row)
    if (answers.length < KEYS) continue
    yield { answers }
    answers = []
  }
  if (answers.length > 0) yield { answers }
}

/**
 * Adds a piece to the store. Snapshots of version 0.1.0 may contain a key twice, or an idempotency
 * key without its record.
 */
export function withPiece(store: Store, piece: Piece): Store {
  if (typeof piece === 'number') return { ...store, index: piece }
  if ('answers' in piece) {
    return { ...store, answers: piece.answers.reduce(withRecord, store.answers) }
  }
  if ('coordination' in piece) {
    const coordination =
      piece.coordination === null
        ? coordinationMachine.initial
        : coordinationMachine.restore(store.coordination!, piece.coordination)
    return { ...store, coordination }
  }
  if ('index' in piece) return { ...store, ...piece }
  return { ...store, ...piece.reduce<Keyspace>(withRow, store) }
}

/** Keeps the newer of two rows with the same key. */
function withRow(contents: Keyspace, [key, value, version, expires]: Row): Keyspace {
  const before = contents.entries.get(key)
  const isOlder = before !== undefined && before.version > version
  return isOlder ? contents : withEntry(contents, key, before, { value, version, expires })
}

const withRecord = (known: IdempotencyRecords, [name, answered]: RecordRow): IdempotencyRecords =>
  answered === undefined || recordOf(known, name) !== undefined
    ? known
    : addRecord(known, name, answered)
