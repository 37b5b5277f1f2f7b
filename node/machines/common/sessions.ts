import type {
  RequestHeader,
  Session,
  SessionLimits,
} from '../../../lib/protocol/requests/sessions.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import { SequenceMap } from '../../../lib/protocol/support/sequenceMap.ts'
import { isStorable, resultAgain, UNKEPT } from '../../../lib/results/kept.ts'
import { ResultReader, ResultWriter, type StoredValue } from '../../../lib/results/stored.ts'

/** The result of a command, with the index and term of the entry that was applied. */
export type CommandResult = { readonly index: Index; readonly term: Term } & (
  { readonly ok: true; readonly result: unknown } | { readonly ok: false; readonly error: unknown }
)

/** Snapshots contain these fields: do not rename them. */
interface SessionRecord {
  readonly index: Index
  readonly term: Term
  readonly limits: SessionLimits
  /** Absent if an earlier release has opened the session, or has applied its entry. */
  readonly owner?: string
  /** The last entry with a request of this session. */
  used: Index
  /** Results below this number are forgotten. */
  lowest: number
  /** Results of requests from `lowest` on. */
  readonly results: Results
}

/** By number. `undefined` for a request that was applied, but whose result a snapshot could not keep. */
type Results = SequenceMap<CommandResult | undefined>

/**
 * The client sessions. They are a part of the replicated state: only log entries change them, in the order of the log,
 * so they are the same on every server.
 */
export class Sessions {
  /** The least recently used session is first. */
  readonly #records = new Map<Index, SessionRecord>()
  /**
   * The last session in `#records`. Most requests belong to it, because the commands of a client come many at a time.
   */
  #latest: SessionRecord | undefined

  get size(): number {
    return this.#records.size
  }

  /** Opens a session. If there are too many, the least recently used one goes. */
  open({ index, term }: Session, limits: SessionLimits, owner = ''): void {
    for (const oldest of this.#records.keys()) {
      if (this.#records.size < limits.sessions) break
      this.#records.delete(oldest)
    }
    const results: Results = new SequenceMap()
    this.#add({ index, term, limits, used: index, lowest: 0, results, ...(owner && { owner }) })
  }

  /** Empty for a session without an owner, and `undefined` for an unknown one. Does not count as a use. */
  ownerOf({ index, term }: Session): string | undefined {
    const record = this.#find(index)
    return record?.term === term ? (record.owner ?? '') : undefined
  }

  /** Returns the known result of a request, `first` if it was not applied before, or `expired` if that is forgotten. */
  lookup(
    { session, sequence, lowest }: RequestHeader,
    index: Index,
  ): 'first' | 'expired' | CommandResult {
    const record = this.#use(session, index)
    if (record === undefined) return 'expired'
    dropResultsBelow(record, Math.min(lowest, sequence))
    if (sequence < record.lowest) return 'expired'
    return record.results.has(sequence)
      ? (forRetry(record.results.get(sequence)) ?? 'expired')
      : 'first'
  }

  /** Stores the result of a request. If the session has too many, the one with the lowest number goes. */
  storeResult({ session, sequence }: RequestHeader, result: CommandResult): void {
    const record = this.#find(session.index)
    if (record === undefined) return
    const { results, limits } = record
    results.set(sequence, result)
    if (results.size > limits.results) dropResultsBelow(record, (results.lowest ?? 0) + 1)
  }

  /** Entries that a recovered cluster skips must not age the sessions. */
  skip(count: number): void {
    for (const record of this.#records.values()) record.used += count
  }

  /** Returns the result of a request, if this server knows it. Does not count as a use of the session. */
  find({
    session,
    sequence,
  }: Pick<RequestHeader, 'session' | 'sequence'>): CommandResult | undefined {
    const record = this.#find(session.index)
    return record?.term === session.term ? forRetry(record.results.get(sequence)) : undefined
  }

  /** Whether the session is open, or may have been removed to make space for others. */
  mayBeOpen({ index, term }: Session, limits: SessionLimits): boolean {
    return this.#find(index)?.term === term || this.#records.size >= limits.sessions
  }

  /** Returns the present sessions as pieces of a snapshot. Encodes results only when they are read. */
  pieces(level: number): Iterable<unknown> {
    const rows = [...this.#records.values()].map(({ results, ...record }) => ({
      session: { ...record, count: results.size },
      results: [...results],
    }))
    return toPieces(rows, new ResultWriter(level))
  }

  /** Adds a session of a snapshot. Call it in the order of `pieces`. */
  restore(record: Omit<SessionPiece, 'count'>, results: Results): void {
    this.#add({ ...record, results })
  }

  #find(index: Index): SessionRecord | undefined {
    return this.#latest?.index === index ? this.#latest : this.#records.get(index)
  }

  #add(record: SessionRecord): void {
    this.#records.set(record.index, record)
    this.#latest = record
  }

  #use({ index, term }: Session, at: Index): SessionRecord | undefined {
    const record = this.#find(index)
    if (record?.term !== term) return undefined
    const isOver = at - record.used > record.limits.entries
    record.used = at
    if (record === this.#latest && !isOver) return record
    this.#records.delete(index)
    if (!isOver) this.#add(record)
    else if (record === this.#latest) this.#latest = undefined
    return isOver ? undefined : record
  }
}

function forRetry(known: CommandResult | undefined): CommandResult | undefined {
  if (known?.ok !== true) return known
  const result = resultAgain(known.result)
  // A database fills in the result later, so a repeated request in the same call needs the same object.
  if (Object.is(result, known.result)) return known
  return result === UNKEPT ? undefined : { ...known, result }
}

function dropResultsBelow(record: SessionRecord, lowest: number): void {
  if (lowest <= record.lowest) return
  record.results.removeBelow(lowest)
  record.lowest = lowest
}

/** A session in a snapshot. `count` results follow it. */
type SessionPiece = Omit<SessionRecord, 'results'> & { readonly count: number }

interface ResultPiece extends Pick<StoredValue, 'tables'> {
  readonly sequence: number
  readonly index: Index
  readonly term: Term
  readonly ok: boolean
  /** `undefined` for a result that could not be encoded. */
  readonly value: Uint8Array | undefined
}

interface SessionWithResults {
  readonly session: SessionPiece
  readonly results: readonly (readonly [number, CommandResult | undefined])[]
}

/** Yields the number of sessions, then each session with its results. */
function* toPieces(rows: readonly SessionWithResults[], writer: ResultWriter): Generator<unknown> {
  yield rows.length
  for (const { session, results } of rows) {
    yield session
    for (const [sequence, result] of results) yield toPiece(sequence, result, writer)
  }
}

function toPiece(
  sequence: number,
  result: CommandResult | undefined,
  writer: ResultWriter,
): ResultPiece {
  if (result === undefined) return { ...UNKNOWN_RESULT, sequence }
  const { index, term, ok } = result
  const stored = encodeResult(ok ? result.result : result.error, writer)
  return { sequence, index, term, ok, value: undefined, ...stored }
}

const UNKNOWN_RESULT = { index: 0, term: 0, ok: false, value: undefined }

/** Returns `undefined` for a result that cannot be stored: machines may return anything. */
function encodeResult(value: unknown, writer: ResultWriter): StoredValue | undefined {
  try {
    return isStorable(value) ? writer.encode(value) : undefined
  } catch {
    return undefined
  }
}

function fromPiece(piece: ResultPiece, reader: ResultReader): CommandResult | undefined {
  const { index, term, ok, value } = piece
  if (value === undefined) return undefined
  const found = reader.decode({ ...piece, value })
  return ok ? { index, term, ok, result: found } : { index, term, ok, error: found }
}

/** Restores sessions from their pieces. */
export class SessionReader {
  readonly sessions = new Sessions()
  readonly #reader = new ResultReader()
  #sessionsLeft: number | undefined
  #resultsLeft = 0
  #results: Results = new SequenceMap()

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
    this.#results = new SequenceMap()
    this.sessions.restore(session, this.#results)
  }

  #addResult(piece: ResultPiece): void {
    this.#resultsLeft--
    this.#results.set(piece.sequence, fromPiece(piece, this.#reader))
  }
}
