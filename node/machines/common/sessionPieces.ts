// Sessions in a snapshot, or in the checkpoint of a database.
import type { Index, Term } from '../../../lib/protocol/types.ts'
import { isStorable } from '../../../lib/results/kept.ts'
import { hidesData } from '../../../lib/results/plain.ts'
import { estimateSize } from '../../../lib/results/size.ts'
import { ResultReader, ResultWriter, type StoredValue } from '../../../lib/results/stored.ts'
import type { CommandResult, Dropped } from './keptResults.ts'
import { MAX_RESULT_BYTES } from './resultBudget.ts'
import { Sessions, type SavedSession, type SessionWithResults } from './sessions.ts'

/** `count` results follow it. */
type SessionPiece = SavedSession & { readonly count: number }

/** Snapshots contain these fields: do not rename them. */
interface ResultPiece extends Pick<StoredValue, 'tables'> {
  readonly sequence: number
  readonly index: Index
  readonly term: Term
  readonly ok: boolean
  /** `undefined` for a result that is dropped, or could not be encoded. */
  readonly value: Uint8Array | undefined
}

/** Yields the number of sessions, then each session with its results. Encodes results only when they are read. */
export function* sessionPieces(
  rows: readonly SessionWithResults[],
  level: number,
): Generator<unknown> {
  const writer = new BoundedWriter(level)
  yield rows.length
  for (const { session, results } of rows) {
    yield { ...session, count: results.length }
    for (const [sequence, result] of results) yield toPiece(sequence, result, writer)
  }
}

function toPiece(
  sequence: number,
  result: CommandResult | Dropped,
  writer: BoundedWriter,
): ResultPiece {
  if (typeof result === 'string')
    return { sequence, index: 0, term: 0, ok: result === 'succeeded', value: undefined }
  const { index, term, ok } = result
  return {
    sequence,
    index,
    term,
    ok,
    value: undefined,
    ...writer.encode(ok ? result.result : result.error),
  }
}

/** After one result has not fit, larger ones than this are not tried: each could encode a whole table in vain. */
const SMALL_BYTES = 2048

/** Keeps the bound exactly, where memory has only estimates. */
class BoundedWriter {
  #writer: ResultWriter
  #bytesLeft = MAX_RESULT_BYTES
  #hasOverflowed = false

  constructor(private readonly level: number) {
    this.#writer = new ResultWriter(level)
  }

  encode(value: unknown): StoredValue | undefined {
    if (this.#hasOverflowed && estimateSize(value) > SMALL_BYTES) return undefined
    const stored = encodeResult(value, this.#writer)
    if (stored === undefined) return undefined
    const bytes = (stored.tables ?? []).reduce(
      (sum, { length }) => sum + length,
      stored.value.length,
    )
    if (bytes <= this.#bytesLeft) {
      this.#bytesLeft -= bytes
      return stored
    }
    this.#hasOverflowed = true
    // Later results must not refer to the tables that are left out.
    this.#writer = new ResultWriter(this.level)
    return undefined
  }
}

/** Returns `undefined` for a result that cannot be stored: machines may return anything. */
function encodeResult(value: unknown, writer: ResultWriter): StoredValue | undefined {
  try {
    return isStorable(value) && !hidesData(value) ? writer.encode(value) : undefined
  } catch {
    return undefined
  }
}

function fromPiece(piece: ResultPiece, reader: ResultReader): CommandResult | Dropped {
  const { index, term, ok, value } = piece
  if (value === undefined) return ok ? 'succeeded' : 'expired'
  const found = reader.decode({ ...piece, value })
  return ok ? { index, term, ok, result: found } : { index, term, ok, error: found }
}

/** Restores sessions from their pieces. Keeps the bound while it reads, because releases up to 0.6 had none. */
export class SessionReader {
  readonly sessions = new Sessions()
  readonly #reader = new ResultReader()
  #sessionsLeft: number | undefined
  #resultsLeft = 0
  #session: SavedSession | undefined
  /** The reader holds each table to the end, because later results can refer to it. */
  #tableBytes = 0

  /** Whether all pieces were added. */
  get isDone(): boolean {
    return this.#sessionsLeft === 0 && this.#resultsLeft === 0
  }

  add(piece: unknown): void {
    if (this.#sessionsLeft === undefined) this.#sessionsLeft = piece as number
    else if (this.#resultsLeft > 0) this.#addResult(piece as ResultPiece)
    else this.#addSession(piece as SessionPiece)
  }

  #addSession({ count, ...session }: SessionPiece): void {
    this.#sessionsLeft!--
    this.#resultsLeft = count
    this.#session = session
    this.sessions.restore(session)
  }

  #addResult(piece: ResultPiece): void {
    this.#resultsLeft--
    const request = { session: this.#session!, sequence: piece.sequence }
    this.sessions.storeResult(request, this.#decode(piece))
    this.sessions.boundResults(piece.value?.length)
  }

  #decode(piece: ResultPiece): CommandResult | Dropped {
    for (const { length } of piece.tables ?? []) this.#tableBytes += length
    if (this.#tableBytes <= MAX_RESULT_BYTES) return fromPiece(piece, this.#reader)
    try {
      return fromPiece({ ...piece, tables: [] }, this.#reader)
    } catch {
      // It refers to a table that is left out.
      return fromPiece({ ...piece, value: undefined }, this.#reader)
    }
  }
}
