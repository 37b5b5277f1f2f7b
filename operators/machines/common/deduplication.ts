import { mapPayloads, type Batch } from '../../../lib/batch.ts'
import {
  SESSION_HEADER_BYTES,
  RequestReader,
  type RequestHeader,
  type Session,
  type SessionLimits,
} from '../../../lib/requests/sessions.ts'
import {
  addFailures,
  NO_OUTCOMES,
  outcomesSince,
  type Outcomes,
} from '../../../lib/comparison/outcomes.ts'
import type { AppliedBatch } from '../../../lib/events.ts'
import { namingIn } from '../../../lib/identity/naming.ts'
import { stampIn, type Stamp } from '../../../lib/clock/stamps.ts'
import type { Index, Position, SnapshotOrigin, Term } from '../../../lib/types.ts'
import { isSeal, SEAL } from '../../../lib/versions/upgrades.ts'
import type { Applied } from '../../types/node.ts'
import { ConsumerPositions, type ConsumerPositionsPiece } from './consumerPositions.ts'
import { FailedEntries, UNKNOWN_FAILURES, type FailedEntriesPiece } from './failedEntries.ts'
import { SkippedEntries, type SkippedEntriesPiece } from './skippedEntries.ts'
import { SessionReader, Sessions, type CommandResult } from './sessions.ts'

/** An applied batch of requests. `results` has only the requests that were applied here for the first time. */
export interface AppliedRequests<C, R> extends AppliedBatch {
  readonly results: readonly Applied<C, R>[]
  /**
   * The result of each entry, from this or an earlier entry with the same request id. `undefined` if it is forgotten.
   */
  readonly entryResults: readonly (CommandResult | undefined)[]
}

export function upgradeFailureIn(applied: AppliedBatch): { readonly error: unknown } | undefined {
  if (applied.batch.kind !== 'noop') return undefined
  const result = (applied as Partial<AppliedRequests<never, never>>).entryResults?.[0]
  return result?.ok === false ? result : undefined
}

/** Applies the command in `bytes` from `start` to `end`. */
export type Apply<C, R> = (
  bytes: Uint8Array,
  start: number,
  end: number,
  index: Index,
  term: Term,
) => Applied<C, R>

/** The latest stamp, and the term in which it counts. */
export type TermStamp = readonly [term: Term, stamp: Stamp]

/** The first piece of a snapshot. Earlier versions ignore the fields that they do not know. */
interface FirstPiece extends SkippedEntriesPiece {
  readonly version?: number
  /** The machine's version, if `version` is the seal. */
  readonly sealedVersion?: number
  readonly failed?: FailedEntriesPiece
  readonly outcomes?: Outcomes
  readonly stamp?: TermStamp
  readonly consumers?: ConsumerPositionsPiece
}

/**
 * The engine's part of the replicated state: sessions, which apply each request once, and what readers of the log need
 * to know about its entries.
 */
export class RequestDeduplicator {
  readonly #reader = new RequestReader()

  constructor(
    private readonly sessions = new Sessions(),
    /** Entries without an applied command. */
    readonly skipped = new SkippedEntries(),
    readonly failed = new FailedEntries(),
    public consumers = new ConsumerPositions(),
    /** What servers compare. */
    public outcomes = NO_OUTCOMES,
    /** See `node.seal`. */
    public isSealed = false,
    public stamp?: TermStamp,
  ) {}

  /**
   * Call it before each batch is applied. Returns the time and chance of its entries. They have none before the seal,
   * because a server of version 0.2 may apply them.
   */
  advanceClock(batch: Batch): Stamp | undefined {
    if (batch.index === 1) return namingIn(batch)?.stamp
    const found = stampIn(batch)
    if (found !== undefined && this.isSealed) this.stamp = [batch.term, found]
    return this.stamp?.[0] === batch.term ? this.stamp[1] : undefined
  }

  get sessionCount(): number {
    return this.sessions.size
  }

  /** Applies the requests that were not applied before. */
  apply<C, R>(batch: Batch, apply: Apply<C, R>): AppliedRequests<C, R> {
    const { term } = batch
    const results: Applied<C, R>[] = []
    const once: Apply<C, R> = (bytes, start, end, index) => {
      const outcome = apply(bytes, start, end, index, term)
      results.push(outcome)
      return outcome
    }
    const entryResults = mapPayloads(batch, (bytes, start, end, index) =>
      this.#applyOnce(bytes, start, end, index, term, once),
    )
    return { batch, results, entryResults }
  }

  /** Call it for each applied batch of any kind, in order. Returns the entries that failed. */
  record(applied: AppliedBatch): readonly Index[] {
    const { batch, results } = applied
    const failed: Index[] = upgradeFailureIn(applied) ? [batch.index] : []
    for (const { ok, index } of results as readonly CommandResult[]) if (!ok) failed.push(index)
    this.failed.add(batch.index, failed)
    this.consumers.apply(batch)
    this.isSealed ||= isSeal(batch)
    this.outcomes = addFailures(this.outcomes, failed)
    return failed
  }

  /** Forgets entries before this index, as the log does. */
  compact(before: Index): void {
    this.skipped.compact(before)
    this.failed.compact(before)
  }

  /** Entries that a recovered cluster skips must not age the sessions. */
  skip(count: number): void {
    this.sessions.skip(count)
  }

  /** Returns the result of a request, if this server knows it. */
  find(request: Pick<RequestHeader, 'session' | 'sequence'>): CommandResult | undefined {
    return this.sessions.find(request)
  }

  mayBeOpen(session: Session, limits: SessionLimits): boolean {
    return this.sessions.mayBeOpen(session, limits)
  }

  /** Returns the present content, as pieces of a snapshot. The first piece also carries the machine's version. */
  pieces(version = 0): Iterable<unknown> {
    const consumers = this.consumers.piece()
    const first: FirstPiece = {
      ...this.skipped.piece(),
      ...(version > 0 && { version }),
      ...(this.isSealed && { version: SEAL, sealedVersion: version }),
      failed: this.failed.piece(),
      outcomes: this.outcomes,
      ...(this.stamp && { stamp: this.stamp }),
      ...(consumers && { consumers }),
    }
    const sessions = this.sessions.pieces()
    return (function* () {
      yield first
      yield* sessions
    })()
  }

  #applyOnce<C, R>(
    bytes: Uint8Array,
    start: number,
    end: number,
    index: Index,
    term: Term,
    apply: Apply<C, R>,
  ): CommandResult | undefined {
    const request = this.#reader.read(bytes, start, end)
    if (request !== undefined && !('session' in request)) {
      const session = { index, term }
      this.sessions.open(session, request)
      return { index, term, ok: true, result: session }
    }
    const known = request ? this.sessions.lookup(request, index) : 'expired'
    if (request === undefined || known !== 'first') {
      this.skipped.add(index)
      return typeof known === 'string' ? undefined : known
    }
    const outcome = apply(bytes, start + SESSION_HEADER_BYTES, end, index, term)
    const result: CommandResult = outcome.ok
      ? { index, term, ok: true, result: outcome.result }
      : { index, term, ok: false, error: outcome.error }
    this.sessions.storeResult(request, result)
    return result
  }
}

/** Restores a deduplicator from its pieces. Each snapshot begins with them. */
export class DeduplicatorReader {
  /** The version of the machine that took the snapshot. */
  version = 0
  readonly #sessions = new SessionReader()
  #first: FirstPiece | undefined

  /** `index` is the last entry that the pieces cover. */
  constructor(private readonly index: Index = 0) {}

  /** Whether all pieces were added. */
  get isDone(): boolean {
    return this.#sessions.isDone
  }

  get deduplicator(): RequestDeduplicator {
    return new RequestDeduplicator(
      this.#sessions.sessions,
      new SkippedEntries(this.#first),
      new FailedEntries(this.#first?.failed ?? UNKNOWN_FAILURES),
      new ConsumerPositions(this.#first?.consumers),
      this.#first?.outcomes ?? outcomesSince(this.index),
      this.#first?.version === SEAL,
      this.#first?.stamp,
    )
  }

  add(piece: unknown): void {
    if (this.#first !== undefined) return this.#sessions.add(piece)
    this.#first = piece as FirstPiece
    this.version = this.#first.sealedVersion ?? this.#first.version ?? 0
  }
}

/** The engine's state in a restored cluster. It has no sessions: their later requests are lost. */
export function deduplicatorAt({ index }: Position, origin: SnapshotOrigin): RequestDeduplicator {
  const deduplicator = new RequestDeduplicator()
  deduplicator.isSealed = origin.isSealed === true
  // A consumer that was behind stays behind, and so reports the commits that it has missed.
  const positions = origin.consumers.map(
    ([name, position]) => [name, position < origin.index ? position : index] as const,
  )
  deduplicator.consumers = new ConsumerPositions({ lastCommand: index, positions })
  return deduplicator
}
