import { lastIndexOf } from '../../../lib/batch.ts'
import {
  CommandTooLarge,
  NoSpace,
  NotLeader,
  Overloaded,
  Overtaken,
  Stopped,
  Unanswered,
  type RaftError,
} from '../../../lib/errors.ts'
import { acceptsProposals } from '../../../lib/leader.ts'
import { isStateless } from '../../../lib/membership/witnesses.ts'
import {
  SessionExpired,
  writeRequest,
  type RequestHeader,
  type Session,
} from '../../../lib/sessions.ts'
import { leaderOf, type State } from '../../../lib/state.ts'
import type { Answer, Step } from '../../../lib/turn.ts'
import type { AppliedBatch } from '../../../lib/events.ts'
import type { Index, NodeId, Term } from '../../../lib/types.ts'
import { Fifo } from '../../../lib/fifo.ts'
import type { SubmitObserver } from '../node.ts'
import { TurnEnd } from '../turnEnd.ts'
import { BatchBuilder } from './batchBuilder.ts'
import { entryResultsOf, lacksResults, notifyFailure, notifyResult } from './notifyObservers.ts'
import { createOpeningBatch, isSameSession, PendingBatch, UNKNOWN_SESSION } from './pendingBatch.ts'
import type { PipelineOptions } from './pipelineOptions.ts'

/** A leader that no server has: proposals wait for any leader. */
const NO_LEADER = { term: -1, leader: undefined }

/**
 * Applies commands once and in the order of the calls, even if they are refused or lost on their way.
 *
 * Each command has a request id in a session of this node, so a batch can enter the log again. Batches move from
 * `#waiting` to `#logged`. Only the first one that waits is sent, and it enters the log in the term of the batches
 * before it, or after those have their results. So a log never has a command without the one before it.
 */
export class Pipeline<C, R> {
  /** The commands of the open batch, and an observer for each. */
  readonly #builder: BatchBuilder
  #observers: SubmitObserver<R>[] = []
  readonly #turnEnd: TurnEnd
  /** Batches that are in no log yet, in the order of their commands. */
  #waiting: PendingBatch<R>[] = []
  /** Batches in the log of `#term`, without all their results. */
  #logged = new Fifo<PendingBatch<R>>()
  #term: Term = 0
  /** Bytes of all closed batches that still wait for results. */
  #bytes = 0
  #ticket: number
  /** The ticket of the first batch in `#waiting`, while the reducer has not answered. */
  #sentTicket: number | undefined
  /**
   * The leader that refused the latest batch. Nothing is sent until that changes, or the leader accepts proposals
   * again.
   */
  #refusedBy: { readonly term: Term; readonly leader: NodeId | undefined } | undefined
  #session = UNKNOWN_SESSION
  #hasSession = false
  /** The number of the next command in the session. */
  #nextSequence = 0
  /** The number of the first command in the open batch. */
  #firstSequence = 0
  /** The number of the first command without a result. */
  #firstOutstanding = 0
  /** The results of all entries up to here have arrived, or are lost. */
  #settledIndex: Index = 0
  #hasOverloaded = false
  /** Commands that failed with `Overloaded` before the reducer saw them. */
  overloaded = 0
  #stopped: Stopped | undefined

  constructor(private readonly options: PipelineOptions<C>) {
    this.#builder = new BatchBuilder(options.limits.slabBytes)
    this.#ticket = options.firstTicket
    this.#turnEnd = new TurnEnd(() => this.#sendNext(), options.turnScheduler)
  }

  submit(
    command: C,
    observer: SubmitObserver<R>,
    encoded?: Uint8Array,
    request?: RequestHeader,
  ): void {
    const { codec, limits } = this.options
    if (this.#stopped !== undefined) return observer.failed(this.#stopped)
    if (this.#isFullFor(request)) return observer.failed(this.#overload())
    const payload = encoded ?? codec.encode(command)
    if (payload.length > limits.maxCommandBytes) {
      return observer.failed(new CommandTooLarge(payload.length, limits.maxCommandBytes))
    }
    const { size } = this.#builder
    if (size > 0 && size + payload.length > limits.maxAppendBytes) this.#closeBatch()
    const header = request ?? this.#allocateRequestId()
    if (request !== undefined) this.#nextSequence++
    this.#builder.addWithHeader(payload, (bytes, at) => writeRequest(bytes, at, header))
    this.#observers.push(observer)
    this.#turnEnd.request()
  }

  /** Drops those of the `closed` commands that never entered a log, and returns them. */
  cancel(closed: ReadonlySet<SubmitObserver<R>>): ReadonlySet<SubmitObserver<R>> {
    this.#closeBatch()
    const cancelled = new Set<SubmitObserver<R>>()
    const sent = this.#sentTicket === undefined ? undefined : this.#waiting[0]
    this.#waiting = this.#waiting.flatMap((batch) => {
      const dropped = batch.observers.filter((observer) => closed.has(observer))
      const mayBeLogged = batch === sent || batch.unknownOutcome !== undefined
      if (mayBeLogged || dropped.length === 0) return batch
      for (const observer of dropped) cancelled.add(observer)
      return this.#refresh(batch) ?? []
    })
    this.#updateFirstOutstanding()
    return cancelled
  }

  /** Whether an observer waits for a result. */
  get isAwaited(): boolean {
    return this.#observers.length + this.#waiting.length + this.#logged.length > 0
  }

  onStep(step: Step): void {
    for (const answer of step.answers) {
      if (answer.ticket === this.#sentTicket) this.#onAnswer(answer, step.state)
    }
    if (step.restore?.offset === 0) this.#onSnapshotRestored(step.restore.mark.index)
    for (const applied of step.applied) this.#onApplied(applied)
    this.#resumeIfPossible(step)
    this.#sendNext()
  }

  /** Returns true once when commands are accepted again after `Overloaded`. */
  tryDrain(): boolean {
    if (!this.#hasOverloaded || this.#isFullFor()) return false
    this.#hasOverloaded = false
    return true
  }

  /** Fails all commands with `Stopped`. Those that may be in a log can still take effect. */
  stop(cause?: unknown): void {
    if (this.#stopped !== undefined) return
    const options = cause === undefined ? undefined : { cause }
    const stopped = new Stopped('none', options)
    this.#stopped = stopped
    this.#turnEnd.cancel()
    const inDoubt = new Stopped('unknown', options)
    this.#requeue(this.#clearLogged(), inDoubt)
    for (const batch of this.#waiting) {
      if (batch.unknownOutcome !== undefined) batch.unknownOutcome = inDoubt
    }
    this.#failWaiting(stopped)
  }

  /** Commands without a request id also need the session of this node, which remembers a limited number of results. */
  #isFullFor(request?: RequestHeader): boolean {
    const { limits, sessionLimits } = this.options
    if (this.#bytes + this.#builder.size > limits.maxUncommittedBytes) return true
    const outstanding = this.#nextSequence - this.#firstOutstanding
    return request === undefined && outstanding >= sessionLimits.results
  }

  #overload(): Overloaded {
    this.#hasOverloaded = true
    this.overloaded++
    const count = this.#nextSequence - this.#firstOutstanding
    return new Overloaded(`${count} commands of ${this.#bytes} bytes wait: try again later`)
  }

  /** The first call opens the session. */
  #allocateRequestId(): RequestHeader {
    if (!this.#hasSession) {
      this.#startSession()
      this.#waiting.push(createOpeningBatch(this.options.sessionLimits, this.#nextSequence++))
      this.#firstSequence = this.#nextSequence
    }
    const sequence = this.#nextSequence++
    return { session: this.#session, sequence, lowest: this.#firstOutstanding }
  }

  /** The id of the session is known once its opening batch is in the log. */
  #startSession(): void {
    this.#hasSession = true
    this.#setSession(UNKNOWN_SESSION)
  }

  #setSession(session: Session): void {
    this.#closeBatch()
    this.#session = session
  }

  #closeBatch(): void {
    if (this.#observers.length === 0) return
    const bytes = this.#builder.finish()
    this.#waiting.push(new PendingBatch(this.#firstSequence, bytes, this.#observers, this.#session))
    this.#bytes += bytes.length
    this.#observers = []
    this.#firstSequence = this.#nextSequence
  }

  /** Proposes the first batch that waits, unless one is on its way or the leader refuses batches. */
  #sendNext(): void {
    if (this.#sentTicket !== undefined || this.#refusedBy !== undefined) return
    if (this.#waiting.length === 0) this.#closeBatch()
    const batch = this.#refreshFirst()
    if (batch === undefined) return
    const { bytes, observers } = batch
    const ticket = this.#ticket++
    this.#sentTicket = ticket
    const isSent = this.options.emit({
      type: 'proposed',
      ticket,
      kind: 'request',
      count: observers.length,
      bytes,
      within: this.#logged.length > 0 ? this.#term : undefined,
      isForwarded: this.options.isForwarded,
    })
    if (isSent) return
    this.#sentTicket = undefined
    this.#refusedBy = NO_LEADER
  }

  /** Returns the first batch that waits, with the present session id and without cancelled commands. */
  #refreshFirst(): PendingBatch<R> | undefined {
    for (let [first] = this.#waiting; first !== undefined; [first] = this.#waiting) {
      const isUpToDate = !first.mayBeOutdated && first.session === this.#session
      if (isUpToDate || first.opensSession) return first
      const refreshed = this.#refresh(first)
      if (refreshed !== undefined) return (this.#waiting[0] = refreshed)
      this.#waiting.shift()
      this.#updateFirstOutstanding()
    }
    return undefined
  }

  /** Returns `undefined` if all commands of the batch are cancelled. */
  #refresh(batch: PendingBatch<R>): PendingBatch<R> | undefined {
    const refreshed = batch.forRetry(this.#session)
    this.#bytes += (refreshed?.bytes.length ?? 0) - batch.bytes.length
    return refreshed
  }

  #onAnswer(answer: Answer, state: State): void {
    this.#sentTicket = undefined
    const batch = this.#waiting[0]!
    switch (answer.type) {
      case 'accepted':
        return this.#onAccepted(batch, answer.index, answer.term)
      case 'unanswered':
        batch.unknownOutcome = new Unanswered()
        return this.#pause(state)
      case 'noSpace':
        return this.#failWaiting(new NoSpace())
      case 'notLeader':
        // A leader that transfers its leadership may still fail to, and lead on.
        return answer.leader === undefined || state.role.type === 'leader'
          ? this.#pause(state)
          : this.#failWaiting(new NotLeader(answer.leader))
      default:
        return this.#pause(state)
    }
  }

  #onAccepted(batch: PendingBatch<R>, index: Index, term: Term): void {
    // This server applied the batch before the answer arrived, and its results are lost. Propose it again to get them.
    if (index <= this.#settledIndex) {
      batch.unknownOutcome = new Unanswered()
      batch.mayBeOutdated = true
      return
    }
    this.#waiting.shift()
    this.#logged.push(batch)
    this.#term = batch.term = term
    batch.index = index
    if (batch.opensSession) this.#setSession({ index, term })
  }

  /** Sends nothing until another server leads, or this leader accepts proposals again. */
  #pause(state: State): void {
    const term = this.#logged.length > 0 ? this.#term : state.term
    this.#refusedBy = { term, leader: leaderOf(state) }
  }

  #resumeIfPossible(step: Step): void {
    if (this.#refusedBy === undefined) return
    const { state } = step
    const leader = leaderOf(state)
    // Batches in the log of an earlier term must get their results first, or prove to be lost.
    const mustWait = this.#logged.length > 0 && this.#term !== state.term
    if (leader === undefined || mustWait || state.snapshots.restoring !== undefined) return
    const isSameLeader = this.#refusedBy.term === state.term && this.#refusedBy.leader === leader
    if (isSameLeader && !acceptsProposals(step)) return
    this.#refusedBy = undefined
    this.#closeBatch()
    for (const batch of this.#waiting) batch.mayBeOutdated = true
    // A witness has no sessions, so it cannot tell whether its own was opened.
    if (isStateless(state)) return
    if (this.#waiting[0]?.opensSession === true) this.#checkOpeningBatch(this.#waiting)
  }

  /**
   * After a snapshot that covers the entry of the opening batch: if the machine may know the session, it is open.
   * Otherwise another leader's entry replaced the opening batch. Then the requests behind it were not applied either,
   * and the session is opened again.
   */
  #checkOpeningBatch(waiting: PendingBatch<R>[]): void {
    if (!(waiting[0]!.unknownOutcome instanceof Overtaken)) return
    // The machine also forgets a session that was not used for too many entries.
    const { entries } = this.options.sessionLimits
    const isOld = this.#settledIndex - this.#session.index > entries
    if (isOld || this.options.mayBeOpen(this.#session)) waiting.shift()
    else for (const batch of waiting) batch.unknownOutcome = undefined
  }

  #onApplied(applied: AppliedBatch): void {
    const { batch } = applied
    const last = lastIndexOf(batch)
    this.#settledIndex = Math.max(this.#settledIndex, last)
    if (this.#logged.length === 0) return
    const results = entryResultsOf(applied)
    for (let { first } = this.#logged; first !== undefined; { first } = this.#logged) {
      const from = first.index + first.nextResult
      // As in `LoggedProposals`: an applied entry of another term proves that the command is lost (§5.3).
      if (first.term >= batch.term && from > last) return
      if (lacksResults(applied) && from <= last) return this.#onSnapshotRestored(last)
      if (first.term !== batch.term) return this.#requeue(this.#clearLogged())
      if (results[from - batch.index] === undefined && this.#hasExpired(first)) {
        return this.#replaceSession()
      }
      const { index, observers } = first
      const end = Math.min(last + 1, index + observers.length)
      first.nextResult = end - index
      if (first.nextResult === observers.length) this.#onFinished(first)
      for (let i = from; i < end; i++) {
        notifyResult(observers[i - index]!, results[i - batch.index], i)
      }
    }
  }

  /** The first batch in the log has all its results. */
  #onFinished({ opensSession, bytes }: PendingBatch<R>): void {
    this.#logged.shift()
    if (!opensSession) this.#bytes -= bytes.length
    this.#updateFirstOutstanding()
  }

  #updateFirstOutstanding(): void {
    const logged = this.#logged.first?.firstSequence ?? this.#firstSequence
    this.#firstOutstanding = Math.min(
      logged,
      this.#waiting[0]?.firstSequence ?? this.#firstSequence,
    )
  }

  /** Whether the next request of the batch was certainly not applied, because the session of this node has expired. */
  #hasExpired(batch: PendingBatch<R>): boolean {
    return batch.unknownOutcome === undefined && this.#isInOwnSession(batch)
  }

  #isInOwnSession(batch: PendingBatch<R>): boolean {
    const session = batch.requestAt(batch.nextResult)?.session
    return session !== undefined && isSameSession(session, this.#session)
  }

  /**
   * Opens another session for the commands that wait. Commands that may have been applied in the expired one fail: in
   * another session, they could be applied again.
   */
  #replaceSession(): void {
    this.#requeue(this.#clearLogged())
    const isLost = (batch: PendingBatch<R>): boolean =>
      batch.unknownOutcome !== undefined && this.#isInOwnSession(batch)
    const lost = this.#waiting.filter(isLost)
    const error = new SessionExpired(this.#session.index, 'unknown')
    this.#waiting = this.#waiting.filter((batch) => !isLost(batch))
    const first = (this.#waiting[0]?.firstSequence ?? this.#firstSequence) - 1
    this.#startSession()
    this.#waiting.unshift(createOpeningBatch(this.options.sessionLimits, first))
    for (const batch of lost) batch.unknownOutcome = error
    this.#fail(lost, error)
  }

  /** A restored snapshot covers the log up to `index`: the commands there were applied, or are lost. */
  #onSnapshotRestored(index: Index): void {
    this.#settledIndex = Math.max(this.#settledIndex, index)
    const isCovered = (batch: PendingBatch<R>): boolean => batch.index + batch.nextResult <= index
    const logged = [...this.#logged]
    const covered = logged.filter(isCovered)
    this.#logged = new Fifo(logged.slice(covered.length))
    this.#requeue(covered, new Overtaken(index))
    this.#refusedBy = NO_LEADER
  }

  /**
   * Puts batches back in their place among those that wait. With an `unknownOutcome` they may be in a log, or applied.
   */
  #requeue(batches: readonly PendingBatch<R>[], unknownOutcome?: RaftError): void {
    if (this.#sentTicket !== undefined) this.#waiting[0]!.unknownOutcome = new Unanswered()
    this.#sentTicket = undefined
    for (const batch of batches) batch.unknownOutcome = unknownOutcome ?? batch.unknownOutcome
    this.#waiting = [...batches, ...this.#waiting].sort((a, b) => a.firstSequence - b.firstSequence)
    for (const batch of this.#waiting) batch.mayBeOutdated = true
  }

  #clearLogged(): PendingBatch<R>[] {
    const batches = [...this.#logged]
    this.#logged = new Fifo()
    return batches
  }

  /** Fails all commands that wait to enter a log. */
  #failWaiting(error: RaftError): void {
    this.#closeBatch()
    const failed = this.#waiting
    this.#waiting = []
    if (failed.some(({ opensSession }) => opensSession)) this.#hasSession = false
    this.#firstOutstanding = this.#logged.first?.firstSequence ?? this.#firstSequence
    this.#fail(failed, error)
  }

  #fail(batches: readonly PendingBatch<R>[], error: RaftError): void {
    for (const { bytes, opensSession } of batches) if (!opensSession) this.#bytes -= bytes.length
    for (const { observers, nextResult, unknownOutcome } of batches) {
      for (const observer of observers.slice(nextResult)) {
        notifyFailure(observer, unknownOutcome ?? error)
      }
    }
  }
}
