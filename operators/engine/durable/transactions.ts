import { lastIndexOf, type Batch } from '../../../lib/batch.ts'
import { MachineFailed } from '../../../lib/errors.ts'
import type { AppliedBatch } from '../../../lib/events.ts'
import type { Index, Millis, Position } from '../../../lib/types.ts'
import { versionIn } from '../../../lib/upgrades.ts'
import { rangeDecoder, type Codec } from '../../codec.ts'
import type { DurableEntry, DurableMachine, DurableResult } from '../../durableMachine.ts'
import { appliedWithoutCommand } from '../machine/consumerPositions.ts'
import { fingerprintIndexAfter, toFingerprint } from '../machine/fingerprints.ts'
import { appliedUpgrade, checkVersion } from '../machine/versions.ts'
import type { EngineSettings } from '../settings.ts'
import type { Backlog } from './backlog.ts'
import type { Journal } from './journal.ts'
import { PendingCommands } from './pendingCommands.ts'
import { callMachine, isPromise, type Task } from './tasks.ts'

/** Applying pauses after this time. */
const MAX_MS = 6
/** A transaction ends after this many bytes. */
const MAX_BYTES = 1024 * 1024

/**
 * Entries in one call of `apply`, and the time that it should take. Synchronous calls are short, because cheap commands
 * can be followed by costly ones. Asynchronous calls are long, because each has a round trip.
 */
const SYNCHRONOUS = { min: 1, max: 128, ms: 3 }
const ASYNCHRONOUS = { min: 16, max: 4096, ms: 50 }

interface OpenTransaction {
  readonly first: Index
  last: Position
  bytes: number
}

/** Applies committed entries to a durable machine, in transactions that fit their time and bytes. */
export class Transactions<C> {
  readonly #decode: Required<Codec<C>>['decodeWithin']
  #entriesPerCall = 4
  #open: OpenTransaction | undefined

  constructor(
    private readonly machine: DurableMachine<C, unknown, never, unknown>,
    private readonly settings: EngineSettings & { readonly codec: Codec<C> },
    private readonly backlog: Backlog,
  ) {
    this.#decode = rangeDecoder(settings.codec)
  }

  /** Whether applied entries wait for `commit`. */
  get isOpen(): boolean {
    return this.#open !== undefined
  }

  /** Applies the first entries of the backlog, and returns their results. Commits them, unless the machine lets that wait. */
  *run(journal: Journal): Task<AppliedBatch[]> {
    const { machine, backlog, settings } = this
    const first = backlog.first!.index
    const interval = machine.fingerprint === undefined ? Infinity : settings.fingerprintEntries
    const fingerprintAt = fingerprintIndexAfter(first - 1, interval)
    const areCommands = hasCommands(backlog.first)
    if (!areCommands) yield* this.commit(journal)
    const open = (this.#open ??= { first, last: journal.position, bytes: 0 })
    const applied = areCommands
      ? yield* this.#applyCommands(journal, open, fingerprintAt)
      : [yield* this.#applyOther(journal, backlog.shift())]
    for (const batch of applied) journal.record(batch)
    const last = applied.at(-1)!
    const index = lastIndexOf(last.batch)
    open.last = { index, term: last.batch.term }
    const canWait = areCommands && open.bytes < MAX_BYTES && index !== fingerprintAt
    if (!canWait || !machine.commitDelay) yield* this.commit(journal)
    journal.position = open.last
    if (index !== fingerprintAt) return applied
    const value = yield* callMachine(`take a fingerprint after entry ${index}`, index + 1, () =>
      machine.fingerprint!(),
    )
    return [...applied.slice(0, -1), { ...last, fingerprints: [toFingerprint(index, value)] }]
  }

  /** Commits the open transaction, if there is one, together with the journal's rows. */
  *commit(journal: Journal): Task {
    if (this.#open === undefined) return
    const { machine } = this
    const { first, last } = this.#open
    this.#open = undefined
    const rows = journal.finish(last)
    yield* callMachine(`commit entries ${first} to ${last.index}`, first, () =>
      machine.commit(rows),
    )
  }

  *#applyCommands(journal: Journal, open: OpenTransaction, lastIndex: Index): Task<AppliedBatch[]> {
    const { backlog } = this
    const { scheduler } = this.settings
    const deadline = scheduler.now() + MAX_MS
    const applied: AppliedBatch[] = []
    const hasMore = (to: Index): boolean =>
      open.bytes < MAX_BYTES && hasCommands(backlog.first) && backlog.first!.index <= to
    do {
      const pending = new PendingCommands(journal, this.#decode)
      const to = Math.min(lastIndex, backlog.first!.index + this.#entriesPerCall - 1)
      while (hasMore(to)) {
        const batch = backlog.shift(to - backlog.first!.index + 1, MAX_BYTES - open.bytes)
        open.bytes += batch.bytes.length
        pending.add(batch)
      }
      const results = yield* this.#callApply(pending.entries, open.first)
      applied.push(...pending.finish(results))
    } while (hasMore(lastIndex) && scheduler.now() < deadline)
    return applied
  }

  *#callApply(
    entries: readonly DurableEntry<C>[],
    first: Index,
  ): Task<readonly DurableResult<unknown>[]> {
    if (entries.length === 0) return []
    const { scheduler } = this.settings
    const start = scheduler.now()
    try {
      const returned = this.machine.apply(entries)
      // An async function can block, too, before it returns its promise.
      const isBlocking = !isPromise(returned) || scheduler.now() - start > MAX_MS
      const results = isPromise(returned) ? yield returned : returned
      this.#fit(entries.length, scheduler.now() - start, isBlocking ? SYNCHRONOUS : ASYNCHRONOUS)
      return checkResults(results, entries.length)
    } catch (cause) {
      throw new MachineFailed(`apply entries ${first} to ${entries.at(-1)!.index}`, first, cause)
    }
  }

  #fit(count: number, elapsed: Millis, { min, max, ms }: typeof SYNCHRONOUS): void {
    // A short call with few entries says little about a full one.
    if (elapsed <= ms && 2 * count < this.#entriesPerCall) return
    const fitting = Math.floor((count * ms) / elapsed)
    this.#entriesPerCall = Math.max(min, Math.min(max, fitting, 2 * this.#entriesPerCall))
  }

  /** Entries without commands have a transaction of their own. */
  *#applyOther(journal: Journal, batch: Batch): Task<AppliedBatch> {
    if (batch.kind === 'skip') journal.skip(batch.count)
    const version = versionIn(batch)
    if (version === undefined) return appliedWithoutCommand(batch)
    checkVersion(this.machine, version, batch.index)
    for (let next = journal.version + 1; next <= version; next++) {
      const action = `upgrade to version ${next} at entry ${batch.index}`
      yield* callMachine(action, batch.index, () => this.machine.upgrade?.(next))
      journal.setVersion(next)
    }
    return appliedUpgrade(batch, journal.version)
  }
}

const hasCommands = (batch: Batch | undefined): boolean =>
  batch?.kind === 'request' || batch?.kind === 'command'

const isResult = (value: unknown): value is DurableResult<unknown> =>
  typeof (value as { readonly ok?: unknown } | null | undefined)?.ok === 'boolean'

function checkResults(results: unknown, count: number): readonly DurableResult<unknown>[] {
  if (Array.isArray(results) && results.length === count && results.every(isResult)) return results
  throw new TypeError(
    `apply must return { ok: true, result } or { ok: false, error } for each of its ${count} entries`,
  )
}
