import { lastIndexOf, type Batch } from '../../../lib/protocol/batch.ts'
import { allows } from '../../../lib/protocol/additions/levels/levels.ts'
import { sumOf } from '../../../lib/protocol/comparison/state/changes.ts'
import type { SumAt } from '../../../lib/protocol/comparison/state/replay.ts'
import { MachineFailed } from '../../../lib/protocol/errors.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import { isStamp } from '../../../lib/protocol/entries/stamps.ts'
import { isCheck } from '../../../lib/protocol/entries/checks.ts'
import { ticketIn } from '../../../lib/protocol/entries/barriers.ts'
import { markIn } from '../../../lib/protocol/entries/marks.ts'
import type { Index, Millis, Position } from '../../../lib/protocol/types.ts'
import { sealIn, versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import type { Codec } from '../../../lib/codec.ts'
import type { DurableMachine, DurableResult } from '../../../lib/types/durableMachine.ts'
import { DecodedCommands } from '../decodedCommands.ts'
import { appliedWithoutCommand } from '../common/consumerPositions.ts'
import { addFingerprint, type Facts } from '../common/facts.ts'
import { advanceClock } from '../common/logClock.ts'
import { vetoOf, type Veto } from '../common/failEntries.ts'
import { fingerprintIndexAfter, toFingerprint } from '../common/fingerprints.ts'
import { failedUpgrade } from '../common/versions.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { EngineSettings } from '../../../lib/options/settings.ts'
import type { Backlog } from './backlog.ts'
import type { Journal } from './journal.ts'
import { PendingCommands } from './pendingCommands.ts'
import { callMachine, isPromise, type Task } from './tasks.ts'
import { applyUpgrade } from './upgrades.ts'
import type { Replaying } from './replayCheck.ts'

/** Applying pauses after this time, unless the event loop is busy. */
const MAX_MS = 6
/** A transaction ends after this many bytes. */
const MAX_BYTES = 1024 * 1024
/** The same while the start is checked. */
const MAX_HELD_BYTES = 64 * 1024 * 1024
/** Servers end their transactions at different entries. They all take a sum at the first stamp of each such span. */
const SUM_MS = 100
/** The most that a byte of a command takes once decoded, roughly. Only decoding tells when a call has enough. */
const MEMORY_PER_BYTE = 2048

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
  /** The sum of the timers before it. Their changes count as those of the machine. */
  readonly timerSum: number
  /** The last result of the machine's `changes`, and the entry after which it was taken. */
  taken?: readonly [index: Index, hash: number | undefined]
  /** The sum of all transactions after that entry. */
  sum?: SumAt | undefined
  /** The last result that the journal has. */
  hashed?: OpenTransaction['taken']
}

/** Applies committed entries to a durable machine, in transactions that fit their time and bytes. */
export class Transactions<C> {
  readonly #commands: DecodedCommands<C>
  readonly #veto: Veto | undefined
  #entriesPerCall = 4
  #open: OpenTransaction | undefined
  /** When applying last paused with entries left. */
  #pausedAt: Millis | undefined

  constructor(
    private readonly machine: DurableMachine<C, unknown, never, unknown>,
    private readonly settings: EngineSettings & Reporting & { readonly codec: Codec<C> },
    private readonly backlog: Backlog,
    private readonly replay: Replaying,
    veto = vetoOf(settings),
  ) {
    this.#commands = new DecodedCommands(settings.codec)
    this.#veto = veto
  }

  /** Whether applied entries wait for `commit`. */
  get isOpen(): boolean {
    return this.#open !== undefined
  }

  get openSum(): SumAt | undefined {
    return this.#open?.sum
  }

  /** Whether the commit waits until the voters have confirmed this server's state. If they do not, the database stays as it was. */
  get isHeld(): boolean {
    const { machine, replay } = this
    const mayWait = Boolean(machine.commitDelay) || this.#isInDoubt
    const canHold = mayWait && machine.changes !== undefined
    return canHold && replay.isStarting && (this.#open?.bytes ?? 0) < MAX_HELD_BYTES
  }

  /** Whether the database has yet to reach the sum that this server has acknowledged before its start, or has missed it. */
  get #isInDoubt(): boolean {
    const next = this.#open ? this.#open.last.index + 1 : (this.backlog.first?.index ?? Infinity)
    return next <= (this.replay.owedAt ?? 0) || this.replay.isMissed === true
  }

  /** Applies the first entries of the backlog, and returns their results. Commits them, unless the machine lets that wait. */
  *run(journal: Journal): Task<AppliedBatch[]> {
    const { machine, backlog, settings } = this
    const first = backlog.first!.index
    const isHeld = this.isHeld && !needsOwnTransaction(backlog.first!)
    // A fingerprint sees only committed rows.
    const interval = machine.fingerprint && !isHeld ? settings.fingerprintEntries : Infinity
    const fingerprintAt = fingerprintIndexAfter(first - 1, interval)
    const areCommands = hasCommands(backlog.first)
    if (!areCommands && !isHeld) yield* this.commit(journal)
    const open = (this.#open ??= {
      first,
      last: journal.position,
      bytes: 0,
      timerSum: journal.facts.timers.sum,
    })
    const maxBytes = MAX_BYTES + (isHeld ? open.bytes : 0)
    const applied = areCommands
      ? yield* this.#applyCommands(journal, open, fingerprintAt, maxBytes)
      : [yield* this.#applyOther(journal, backlog.shift())]
    if (!areCommands) journal.record(applied[0]!)
    const last = applied.at(-1)!
    const index = lastIndexOf(last.batch)
    open.last = { index, term: last.batch.term }
    yield* this.#checkOwedSum(journal, open, index)
    const canWait = areCommands && open.bytes < MAX_BYTES && index !== fingerprintAt
    const isDue = machine.commitDelay ? !isHeld && !canWait : !isHeld || !this.#isInDoubt
    if (isDue) yield* this.commit(journal)
    else if (isCheck(last.batch)) yield* this.#hashChanges(journal, open, index)
    // The bookmark gets the sum before the callers get their results.
    else yield* this.#takeSum(journal, open, index)
    journal.position = open.last
    this.#pausedAt = backlog.first && settings.scheduler.now()
    if (index !== fingerprintAt) return applied
    const value = yield* callMachine(`take a fingerprint after entry ${index}`, index + 1, () =>
      machine.fingerprint!(),
    )
    const fingerprint = addFingerprint(journal.facts, toFingerprint(index, value))
    // A quiet cluster has no next transaction, and a server that has lost this fingerprint cannot break a tie.
    const rows = journal.finish(open.last)
    yield* callMachine(`commit the fingerprint of entry ${index}`, index + 1, () =>
      machine.commit(rows),
    )
    return [...applied.slice(0, -1), { ...last, fingerprints: [fingerprint] }]
  }

  /** Commits the open transaction, if there is one, together with the journal's rows. */
  *commit(journal: Journal): Task {
    if (this.#open === undefined) return
    const { machine } = this
    const open = this.#open
    const { first, last } = open
    this.#open = undefined
    yield* this.#hashChanges(journal, open, last.index)
    const rows = journal.finish(last)
    yield* callMachine(`commit entries ${first} to ${last.index}`, first, () =>
      machine.commit(rows),
    )
  }

  /** Gives the journal the hash of what the transaction has changed up to `index`, its last entry so far. */
  *#hashChanges(journal: Journal, open: OpenTransaction, index: Index, isCommon = false): Task {
    const [hashedAt, before = 0] = open.hashed ?? []
    if (hashedAt === index) return
    yield* this.#takeSum(journal, open, index)
    const [, hash] = (open.hashed = open.taken!)
    const added = hash === undefined ? undefined : hash - before
    journal.addChanges(index, added, isCommon || index % this.settings.fingerprintEntries === 0)
  }

  /** Throws `ReplayDiffers` if this server has acknowledged another sum at `index`. */
  *#takeSum(journal: Journal, open: OpenTransaction, index: Index): Task {
    if (open.taken?.[0] === index) return
    const own = yield* callMachine(`commit entries ${open.first} to ${index}`, open.first, () =>
      this.machine.changes?.(),
    )
    const hash = own === undefined ? own : own + journal.facts.timers.sum - open.timerSum
    open.taken = [index, hash]
    if (hash === undefined) return
    const { changes } = journal.facts
    open.sum = [index, changes.since, (sumOf(changes) + hash - (open.hashed?.[1] ?? 0)) >>> 0]
    this.replay.checkSum?.(open.sum)
  }

  /** A migration or a barrier can force a commit after a missed sum, and the next start must then find it. */
  *#checkOwedSum(journal: Journal, open: OpenTransaction, index: Index): Task {
    if (index !== this.replay.owedAt) return
    yield* this.#takeSum(journal, open, index)
    if (!this.replay.isMissed) return
    yield* this.#hashChanges(journal, open, index, true)
    journal.keepChanges()
  }

  *#applyCommands(
    journal: Journal,
    open: OpenTransaction,
    lastIndex: Index,
    maxBytes: number,
  ): Task<AppliedBatch[]> {
    const { backlog } = this
    const { scheduler } = this.settings
    const interval = this.machine.changes ? this.settings.fingerprintEntries : Infinity
    const deadline = this.#deadline()
    const { budget } = this.#commands
    this.#commands.release(Infinity)
    const applied: AppliedBatch[] = []
    const hasMore = (to: Index): boolean =>
      open.bytes < maxBytes && hasCommands(backlog.first) && backlog.first!.index <= to
    do {
      const pending = new PendingCommands(journal, this.#commands, this.#veto)
      const count = this.settings.failEntries === 'find' ? 1 : this.#entriesPerCall
      const hashAt = fingerprintIndexAfter(backlog.first!.index - 1, interval)
      const { owedAt = 0 } = this.replay
      const limit = Math.min(lastIndex, hashAt, owedAt < backlog.first!.index ? Infinity : owedAt)
      let isCommon = false
      let to = Math.min(limit, backlog.first!.index + count - 1)
      while (hasMore(to) && pending.memory < budget && !isCommon && pending.takes(backlog.first!)) {
        const bytes = Math.min(maxBytes - open.bytes, budget / MEMORY_PER_BYTE)
        const batch = backlog.shift(to - backlog.first!.index + 1, bytes)
        open.bytes += batch.bytes.length
        const span = spanOf(journal.facts)
        pending.add(batch, advanceClock(journal.facts, batch))
        isCommon = interval !== Infinity && spanOf(journal.facts) !== span
        // A stamp or a mark is no work for the machine.
        if (batch.kind === 'noop' && to < limit) to++
      }
      const results = yield* this.#callApply(pending, journal.facts, open.first)
      const finished = pending.finish(results)
      yield* this.replay.check(finished, journal.facts.outcomes)
      applied.push(...finished)
      const last = lastIndexOf(applied.at(-1)!.batch)
      yield* this.#checkOwedSum(journal, open, last)
      // A commit here would report results in two turns, and their callers would go on in ever smaller batches.
      if (last === hashAt || isCommon) yield* this.#hashChanges(journal, open, last, true)
    } while (hasMore(lastIndex) && scheduler.now() < deadline)
    return applied
  }

  /** A backlog gets as much time as other work has just taken, or a busy server would never catch up. */
  #deadline(): Millis {
    const { scheduler, heartbeat } = this.settings
    const now = scheduler.now()
    return now + Math.max(MAX_MS, Math.min(now - (this.#pausedAt ?? now), heartbeat))
  }

  *#callApply(
    { entries, decodeAgain: decode }: PendingCommands<C>,
    facts: Facts,
    first: Index,
  ): Task<readonly DurableResult<unknown>[]> {
    if (entries.length === 0) return []
    const { scheduler } = this.settings
    const start = scheduler.now()
    try {
      const returned = this.machine.apply(entries, {
        version: facts.version,
        seal: facts.seal,
        decode,
      })
      // An async function can block, too, before it returns its promise.
      const isBlocking = !isPromise(returned) || scheduler.now() - start > MAX_MS
      const results = isPromise(returned) ? yield returned : returned
      this.#fit(entries.length, scheduler.now() - start, isBlocking ? SYNCHRONOUS : ASYNCHRONOUS)
      return checkResults(results, entries.length)
    } catch (cause) {
      const named = (cause as { readonly entry?: unknown } | undefined)?.entry
      const entry = entries.find(({ index }) => index === named || entries.length === 1)?.index
      throw new MachineFailed(
        `apply entries ${first} to ${entries.at(-1)!.index}`,
        first,
        cause,
        entry,
      )
    }
  }

  #fit(count: number, elapsed: Millis, { min, max, ms }: typeof SYNCHRONOUS): void {
    // A short call with few entries says little about a full one.
    if (elapsed <= ms && 2 * count < this.#entriesPerCall) return
    const fitting = Math.floor((count * ms) / elapsed)
    this.#entriesPerCall = Math.max(min, Math.min(max, fitting, 2 * this.#entriesPerCall))
  }

  /** Other entries without commands have a transaction of their own. */
  *#applyOther(journal: Journal, batch: Batch): Task<AppliedBatch> {
    if (batch.kind === 'skip') journal.skip(batch.count)
    if (versionIn(batch) === undefined) return appliedWithoutCommand(batch)
    const error = this.#veto?.(batch.index)
    if (error !== undefined) return failedUpgrade(batch, error)
    return yield* applyUpgrade(this.machine, journal, batch, advanceClock(journal.facts, batch))
  }
}

/** A server of release 0.9 has no sums at these spans. */
const spanOf = ({ stamp, seal }: Facts): number =>
  stamp && allows(seal, 'wholeDatabaseInSums') ? Math.floor(stamp[1].now / SUM_MS) : 0

const needsOwnTransaction = (batch: Batch): boolean =>
  batch.kind === 'skip' ||
  versionIn(batch) !== undefined ||
  sealIn(batch) > 0 ||
  ticketIn(batch) !== undefined

/** Stamps and the marks of consumers can lie between any two commands, so they end no transaction. */
function hasCommands(batch: Batch | undefined): boolean {
  if (batch?.kind !== 'noop') return batch?.kind === 'request' || batch?.kind === 'command'
  return isStamp(batch) || 'consumer' in (markIn(batch) ?? {})
}

const isResult = (value: unknown): value is DurableResult<unknown> =>
  typeof (value as { readonly ok?: unknown } | null | undefined)?.ok === 'boolean'

function checkResults(results: unknown, count: number): readonly DurableResult<unknown>[] {
  if (Array.isArray(results) && results.length === count && results.every(isResult)) return results
  throw new TypeError(
    `apply must return { ok: true, result } or { ok: false, error } for each of its ${count} entries`,
  )
}
