import { lastIndexOf, mapPayloads, type Batch } from '../../../lib/protocol/batch.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import type { SnapshotChunk } from '../../../lib/protocol/turn.ts'
import type { Index, Position, Term } from '../../../lib/protocol/types.ts'
import { ImpureReducer, MachineFailed } from '../../../lib/protocol/errors.ts'
import { versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import type { Codec } from '../../../lib/codec.ts'
import type { Spare } from '../../../lib/codec/longPieces.ts'
import type { Machine } from '../../../lib/types/machine.ts'
import type { Applied } from '../../../lib/types/node.ts'
import { applyRequests, type Apply } from '../common/deduplication.ts'
import { compact, noFacts, record, type Facts } from '../common/facts.ts'
import { advanceClock, withTime } from '../common/logClock.ts'
import { firstResults, piecesOf } from '../common/travel.ts'
import { undecodable } from '../commandsIn.ts'
import { DecodedCommands } from '../decodedCommands.ts'
import { appliedWithoutCommand } from '../common/consumerPositions.ts'
import { allows } from '../../../lib/protocol/additions/levels/levels.ts'
import { copyInitial } from '../../../lib/support/copyState.ts'
import { withEntryLevel } from '../../../lib/support/entryLevel.ts'
import { ChangedEntries } from './changedEntries.ts'
import { formOf, type Form } from './forms.ts'
import { Freezer } from './freezer.ts'
import { withOwnLoose } from './looseValues.ts'
import { Origins } from './origins.ts'
import { Restoring } from './restoring.ts'
import { ChunkEncoder, type SnapshotPieces } from './chunks.ts'
import { withStamp } from './clock.ts'
import type { Veto } from '../common/failEntries.ts'
import type { VersionCheck } from '../common/storedVersions.ts'
import { appliedUpgrade, checkVersion, failedUpgrade } from '../common/versions.ts'
import {
  maySloppilyWrite,
  reducerOf,
  refuseChanges,
  type Reduced,
  type Reducer,
} from './reducer.ts'
import { SavedFailures } from './savedFailures.ts'
import { machineAt } from './shapes.ts'
import { separateCopy, thawed, tryUpgrade } from './upgrades.ts'
import type { Capture, Snapshots } from '../../../operators/engine/effects/snapshots.ts'
import { rulesOf } from '../../../lib/support/commandRules.ts'
import { applyFirings, areFirings } from '../timers/firings.ts'
import { TimerCalls } from '../timers/timerCalls.ts'

/** The state machine with its present state. */
export interface Application<Q, A> extends Required<Snapshots> {
  /** The present state, and the last entry in it. The state is `undefined` while it is dropped. */
  readonly view: { readonly index: Index; readonly state: unknown }
  /**
   * Applies the commands of a committed batch in order. A command that throws changes nothing. Returns no results for a
   * batch that a restored snapshot covers already.
   */
  readonly apply: (batch: Batch) => AppliedBatch
  /** Tries the upgrade to a version without an effect. Returns the state of that trial, or throws its error. */
  readonly rehearse: (version: number, stamp: Stamp | undefined) => unknown
  /** Throws what the machine throws. */
  readonly query: (query: Q) => A
  /** Returns a result that is safe to give to a caller. */
  readonly lend: <T>(result: T) => T
  readonly facts: Facts
  /** The machine for the shape that the state has now. */
  readonly current: Machine<unknown, never, unknown, Q, A>
  isWitness: boolean
  isStopping: boolean
  readonly failures: SavedFailures
  readonly changed: Pick<ChangedEntries, 'has'>
  readonly commands: Pick<DecodedCommands<unknown>, 'release'>
  /** Leaves the old state to the garbage collector. Until a restore has ended, each use of the state throws `error`. */
  readonly dropState: (error: Error) => void
  /** That error, while the state is dropped. */
  readonly dropped: Error | undefined
  /** The bytes that the restore will decode in its next step. */
  readonly pendingBytes: number
  /** The pieces of the present state. */
  readonly pieces: () => SnapshotPieces
  /** What a snapshot or a backup says about them. */
  readonly form: () => Form
}

interface ApplicationOptions {
  /** Whether to try a command on a view of the state first, which shows the writes of any sloppy code. */
  readonly triesFirst?: ((command: unknown) => boolean) | undefined
  readonly versionCheck?: VersionCheck
  readonly spare?: (() => Spare) | undefined
  readonly report?: (code: string, message: string) => void
}

export const createApplication = <S, C, R, Q, A>(
  machine: Machine<S, C, R, Q, A>,
  codec: Codec<C>,
  examine: (reduce: Reducer<S, C, R>, calls: TimerCalls) => Reducer<S, C, R> = (reduce) => reduce,
  veto?: Veto,
  maxLagBytes = Infinity,
  options: ApplicationOptions = {},
): Application<Q, A> => {
  const calls = new TimerCalls(rulesOf(machine))
  const own =
    machine.clock === true ? beginningCalls(reducerOf(machine), calls) : reducerOf(machine)
  const freezer = new Freezer()
  const isSloppy = maySloppilyWrite(machine)
  const guarded = refuseChanges(
    own,
    (command) => isSloppy || freezer.hasLooseVectors || options.triesFirst?.(command) === true,
  )
  const reduce = examine(guarded, calls)
  return new AppliedMachine(machine, codec, reduce, calls, freezer, veto, maxLagBytes, options)
}

/** A command may run several times, and only the timers of the last run count. */
const beginningCalls =
  <S, C, R>(reduce: Reducer<S, C, R>, calls: TimerCalls): Reducer<S, C, R> =>
  (state, command, context) => {
    calls.begin(context)
    return reduce(state, command, context)
  }

class AppliedMachine<S, C, R, Q, A> implements Application<Q, A> {
  readonly failures = new SavedFailures()
  readonly changed = new ChangedEntries()
  /** A witness has no state to upgrade. */
  isWitness = false
  isStopping = false
  dropped: Error | undefined
  #held: S | undefined
  #facts = noFacts()
  #position: Position = { index: 0, term: 0 }
  #restoring: Restoring<S, C, R, Q, A> | undefined
  /** What the latest restore had left to do after its last chunk. */
  #finishing: Iterator<void, void> | undefined
  #origins: Origins | undefined
  /** The `run` of the commands that are being applied: see `ApplyContext`. */
  #run: object = {}
  #stamp: Stamp | undefined
  #shaped: { readonly version: number; readonly machine: Machine<S, C, R, Q, A> } | undefined
  readonly #hasVersions: boolean
  readonly commands: DecodedCommands<C>

  constructor(
    private readonly machine: Machine<S, C, R, Q, A>,
    codec: Codec<C>,
    private readonly reduce: Reducer<S, C, R>,
    private readonly calls: TimerCalls,
    private readonly freezer: Freezer,
    private readonly veto: Veto | undefined,
    private readonly maxLagBytes: number,
    private readonly options: ApplicationOptions,
  ) {
    this.#hasVersions = machine.version !== undefined
    this.commands = new DecodedCommands(codec)
    this.#state = copyInitial(machine.initial)
  }

  get #state(): S {
    if (this.dropped !== undefined) throw this.dropped
    return this.#held as S
  }

  set #state(state: S) {
    this.#held = state
  }

  readonly dropState = (error: Error): void => {
    this.dropped = error
    this.#held = undefined
    this.freezer.forget()
    // A machine may keep its drafts under this key.
    this.#run = {}
  }

  get pendingBytes(): number {
    return this.#restoring?.pendingBytes ?? 0
  }

  get facts(): Facts {
    return this.#facts
  }

  get current(): Machine<S, C, R, Q, A> {
    const { version } = this.#facts
    if (this.#shaped?.version !== version)
      this.#shaped = { version, machine: machineAt(this.machine, version) }
    return this.#shaped.machine
  }

  get view(): Application<Q, A>['view'] {
    return { index: this.#position.index, state: this.#held }
  }

  readonly apply = (batch: Batch): AppliedBatch => {
    if (lastIndexOf(batch) <= this.#position.index) return { batch, results: [] }
    this.#stamp = advanceClock(this.#facts, batch)
    const applied = withEntryLevel(this.#facts.seal, () =>
      batch.kind === 'skip' ? this.#skip(batch) : this.#applyAll(batch),
    )
    this.failures.add(applied, record(this.#facts, applied, this.#stamp, this.maxLagBytes))
    // The batch may have raised the level, or upgraded the state.
    if (this.#isFrozen) this.freezer.freeze(this.#held)
    return withTime(applied, this.#stamp)
  }

  get #isFrozen(): boolean {
    return allows(this.#facts.seal, 'frozenStates')
  }

  readonly lend = <T>(result: T): T => (this.freezer.hasLoose ? withOwnLoose(result) : result)

  /** Entries that a recovered cluster skips. They age no session. */
  #skip(batch: Batch): AppliedBatch {
    const index = lastIndexOf(batch)
    this.#facts.sessions.skip(index - this.#position.index)
    this.#position = { index, term: batch.term }
    return { batch, results: [] }
  }

  #applyAll(batch: Batch): AppliedBatch {
    const { term, kind } = batch
    this.#position = { index: lastIndexOf(batch), term }
    this.#run = {}
    if (areFirings(batch))
      return applyFirings(this.#facts.timers, batch, this.#stamp?.now, this.#applyOne)
    if (kind === 'request') return applyRequests(this.#facts, batch, this.#applyOne)
    if (kind !== 'command') return this.#applyOther(batch)
    const results = mapPayloads(batch, (bytes, start, end, index) =>
      this.#applyOne(bytes, start, end, index, term),
    )
    return { batch, results }
  }

  #applyOther(batch: Batch): AppliedBatch {
    this.isWitness ||= batch.kind === 'withheld'
    if (!this.isWitness) this.options.versionCheck?.before(batch, this.#facts, this.failures.log)
    const version = versionIn(batch)
    if (version === undefined || this.isWitness) return appliedWithoutCommand(batch)
    const { index } = batch
    const error = this.veto?.(index)
    if (error !== undefined) return failedUpgrade(batch, error)
    // Code without the version passes a failed upgrade too, so the way back stays open.
    if (this.failures.hasFailedUpgrade(index))
      return failedUpgrade(batch, new Error('this upgrade failed before, and stays failed'))
    checkVersion(this.machine, version, index)
    const inForce = this.#facts.version
    return version > inForce ? this.#upgrade(batch, version) : appliedUpgrade(batch, inForce)
  }

  #upgrade(batch: Batch, to: number): AppliedBatch {
    const { machine } = this
    const { index, term } = batch
    // A replayed upgrade may have succeeded before, and a new cluster has no old version to continue with.
    const canFail = index > Math.max(1, this.failures.lastReplayed(term))
    const before = canFail ? separateCopy(this.current, this.#state, this.#isFrozen) : undefined
    const context = withStamp({ index, term }, this.#stamp)
    for (let next = this.#facts.version + 1; next <= to; next++) {
      try {
        if (this.#isFrozen && next === this.#facts.version + 1)
          this.#state = thawed(machine, this.#state)
        if (machine.upgrade !== undefined) this.#state = machine.upgrade(this.#state, next, context)
      } catch (cause) {
        const action = `upgrade to version ${next} at entry ${index}`
        if (!before) throw new MachineFailed(action, index, cause, index === 1 ? undefined : index)
        this.#state = before.state as S
        return failedUpgrade(batch, cause)
      }
    }
    this.#facts.version = to
    return appliedUpgrade(batch, to)
  }

  readonly rehearse = (to: number, stamp: Stamp | undefined): unknown => {
    if (this.isWitness || to <= this.#facts.version) return undefined
    const context = withStamp({ index: this.#position.index + 1, term: this.#position.term }, stamp)
    return tryUpgrade(this.current, this.#state, { from: this.#facts.version, to, context })
  }

  readonly #applyOne: Apply<C, R> = (bytes, start, end, index, term) => {
    let command: C
    try {
      command = this.commands.decode(bytes, start, end)
    } catch (cause) {
      return { ...undecodable<C>(bytes.subarray(start, end), index, term, cause), ok: false }
    }
    const { memory } = this.commands
    return this.commands.bound(this.#applyCommand(command, index, term), memory, bytes, start, end)
  }

  #applyCommand(command: C, index: Index, term: Term): Applied<C, R> {
    const error = this.veto?.(index)
    if (error !== undefined) return { index, term, command, ok: false, error }
    const hasFailed = this.failures.hasFailedBefore(index)
    // In a run of its own, the command changes nothing in place.
    if (hasFailed) this.#run = {}
    const plain = this.#hasVersions
      ? { index, term, run: this.#run, version: this.#facts.version }
      : { index, term, run: this.#run }
    const context =
      this.machine.clock === true
        ? withStamp(plain, this.#stamp, this.calls)
        : withStamp(plain, this.#stamp)
    try {
      const reduced: Reduced<S, R> = this.reduce(this.#state, command, context)
      const [next, returned] = reduced
      if (hasFailed) {
        this.failures.lastMended = index
        throw new Error('this command failed with earlier code, and stays failed')
      }
      if (this.#isFrozen) this.freezer.freeze(next)
      const result = this.lend(returned)
      this.changed.set(index, next !== this.#held)
      this.#state = next
      const timers = this.calls.end()
      if (timers !== undefined) this.#facts.timers.change(timers)
      if (reduced.nested) return { index, term, command, ok: true, result, nested: reduced.nested }
      return { index, term, command, ok: true, result }
    } catch (error) {
      this.calls.end()
      if (error instanceof ImpureReducer) throw error
      return { index, term, command, ok: false, error }
    }
  }

  readonly query = (query: Q): A => {
    if (this.current.query === undefined) {
      throw new TypeError('the state machine has no query function')
    }
    return this.current.query(this.#state, query)
  }

  readonly pieces = (): SnapshotPieces => this.current.snapshot?.(this.#state) ?? [this.#state]

  readonly form = (): Form =>
    formOf({ machine: this.current, state: this.#state }, this.#originsAt(this.#facts.version))

  #originsAt(version: number): Origins {
    if (this.#origins?.version !== version) this.#origins = new Origins(this.machine, version)
    return this.#origins
  }

  readonly capture = (): Capture => {
    const form = this.form()
    const pieces = this.pieces()
    const facts = piecesOf(this.#facts, { form, ...(this.isStopping && firstResults(this.#facts)) })
    const encoder = new ChunkEncoder(concatPieces(facts, pieces), this.options.spare)
    const next: Capture['next'] = (give, fail) => encoder.next(give, fail)
    return { position: this.#position, next, close: () => encoder.close() }
  }

  readonly restore = (chunk: SnapshotChunk): void => {
    if (chunk.offset === 0 || this.#restoring === undefined) {
      this.#restoring = new Restoring(this.machine, chunk, (stored) =>
        this.options.versionCheck?.checked(stored, this.failures.log),
      )
      this.#finishing = undefined
    }
    const restoring = this.#restoring
    restoring.add(chunk.bytes)
    if (!chunk.isLast) return
    this.#restoring = undefined
    const steps = this.#replaceState(restoring, chunk.offset + chunk.bytes.length === 0)
    this.#finishing = steps.next().done === true ? undefined : forgetAtEnd(steps)
  }

  finishRestore(): Iterator<void, void> | undefined {
    return this.#finishing
  }

  *#replaceState(restoring: Restoring<S, C, R, Q, A>, isWitness: boolean): Generator<void, void> {
    const { state, facts } = yield* restoring.finish(
      this.#originsAt(restoring.version),
      (message) => this.options.report?.('restore-differs', message),
    )
    if (allows(facts.seal, 'frozenStates')) yield* this.freezer.freezeInSteps(state)
    this.#state = state as S
    this.dropped = undefined
    this.#facts = facts
    // Only a database compares stored fingerprints.
    this.#facts.fingerprints = []
    this.isWitness = isWitness
    this.#position = restoring.mark
  }

  readonly forget = (before: Index): void => compact(this.#facts, before)
}

/** A generator keeps its variables after its end, and so would keep the restored state for ever. */
function forgetAtEnd(steps: Iterator<void, void>): Iterator<void, void> {
  return {
    next() {
      const step = steps.next()
      if (step.done === true) steps = [].values()
      return step
    },
  }
}

/** Stays synchronous if both sources are. */
function concatPieces(first: Iterable<unknown>, second: SnapshotPieces): SnapshotPieces {
  const isAtOnce = Symbol.iterator in second
  return isAtOnce ? concatSync(first, second) : concatAsync(first, second)
}

function* concatSync(first: Iterable<unknown>, second: Iterable<unknown>): Generator<unknown> {
  yield* first
  yield* second
}

async function* concatAsync(first: Iterable<unknown>, second: AsyncIterable<unknown>) {
  yield* first
  yield* second
}
