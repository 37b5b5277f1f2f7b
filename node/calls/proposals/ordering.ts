import type { SchedulerLike } from 'rxjs'
import { Arena } from '../../../lib/protocol/support/arena.ts'
import { LENGTH_BYTES } from '../../../lib/protocol/batch.ts'
import {
  NoSpace,
  NotLeader,
  Overloaded,
  Overtaken,
  Stopped,
  Superseded,
  Unanswered,
} from '../../../lib/protocol/errors.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import { acceptsProposals } from '../../../lib/protocol/leader.ts'
import { isStateless } from '../../../lib/protocol/additions/cluster/witnesses.ts'
import {
  encodeOwner,
  SERVER_OWNER,
  SESSION_HEADER_BYTES,
  SessionExpired,
  type RequestHeader,
  type Session,
  type SessionLimits,
} from '../../../lib/protocol/requests/sessions.ts'
import { SessionWindow } from '../../../lib/protocol/requests/sessionWindow.ts'
import { leaderOf, type State } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { NodeId, Term } from '../../../lib/protocol/types.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'
import { TurnEnd } from '../../../lib/support/turnEnd.ts'
import { notifyFailure } from './notifyObservers.ts'
import { OrderedCommand, type AttemptObserver, type OwnSession } from './orderedCommand.ts'
import { type EncodedRequest, type Proposals } from './proposals.ts'

interface OrderingOptions {
  readonly sessionLimits: SessionLimits
  /** Whether the machine knows the session, or may have forgotten it. */
  readonly mayBeOpen: (session: Session) => boolean
  readonly turnScheduler: SchedulerLike
  /** Whether a follower forwards the commands even without the option `forward`. */
  readonly isForwarded: boolean
}

/**
 * Gives commands to `Proposals` so that they are applied once and in the order of the calls:
 *
 * 1. One batch at a time asks to enter the log, and only in the term of the batches in flight.
 * 2. After a failed attempt, nothing is proposed until all other attempts have ended.
 * 3. A command with an unknown outcome keeps its request id.
 */
export class Ordering<C, R> implements AttemptObserver<R> {
  /** Commands that failed with `Overloaded` before the reducer saw them. */
  overloaded = 0
  /** A codec or a caller may reuse its bytes, so commands wait as copies. */
  readonly #copies = new Arena(256 * 1024)
  readonly #turnEnd: TurnEnd
  #waiting = new Fifo<OrderedCommand<R>>()
  /** Commands whose attempt failed. */
  #returned: OrderedCommand<R>[] = []
  #rank = 0
  /** Number and size of the commands that have not ended. */
  #count = 0
  #bytes = 0
  /** Attempts without an outcome, and the term in which they enter the log. */
  #inFlight = 0
  #term: Term = 0
  #awaitsAnswer = false
  /** Why the latest batch did not enter the log, until the step that says so has reached the streams. */
  #refusal: Error | undefined
  #refusedBy: { readonly term: Term; readonly leader: NodeId | undefined } | undefined
  #session: OwnSession | undefined
  /** A session whose entry was superseded, or covered by a snapshot. */
  #failedOpening: { readonly session: OwnSession; readonly error: Error } | undefined
  #state: State | undefined
  #hasOverloaded = false
  #stopped: Stopped | undefined

  constructor(
    private readonly proposals: Proposals<C, R>,
    private readonly options: OrderingOptions,
  ) {
    this.#turnEnd = new TurnEnd(() => this.#proposeNext(), options.turnScheduler)
  }

  /** Returns `undefined` if the command is refused; its observer knows why. */
  submit(
    command: C,
    observer: SubmitObserver<R>,
    encoded?: Uint8Array,
    request?: RequestHeader,
  ): OrderedCommand<R> | undefined {
    const refusal = this.#stopped ?? (this.#isFullFor(request) ? this.#overload() : undefined)
    const payload = refusal ?? this.proposals.encode(command, encoded)
    if (payload instanceof Error) return void observer.failed(payload)
    this.#copies.reserve(payload.length)
    this.#copies.add(payload)
    const ordered = new OrderedCommand(this, this.#rank++, this.#copies.take(), observer, request)
    // Cancelled commands would pile up while no leader is known.
    if (this.#waiting.length > 2 * this.#count + 64) this.#waiting = stillWaiting(this.#waiting)
    this.#waiting.push(ordered)
    this.#count++
    this.#bytes += sizeOf(ordered)
    this.#turnEnd.request()
    return ordered
  }

  /** Whether an observer waits for a result. */
  get isAwaited(): boolean {
    return this.#count > 0
  }

  /** Call it after `Proposals` has seen the step. */
  onStep(step: Step): void {
    const { state } = step
    this.#state = state
    if (this.#refusal !== undefined) this.#onRefused(this.#refusal, state)
    if (this.#refusedBy !== undefined) {
      const leader = leaderOf(state)
      const isSameLeader = this.#refusedBy.term === state.term && this.#refusedBy.leader === leader
      if (leader === undefined || (isSameLeader && !acceptsProposals(step))) return
      this.#refusedBy = undefined
      this.#dropClosed()
    }
    this.#proposeNext()
  }

  /** Returns true once when commands are accepted again after `Overloaded`. */
  tryDrain(): boolean {
    if (!this.#hasOverloaded || this.#isFullFor()) return false
    this.#hasOverloaded = false
    return true
  }

  /** Fails the commands that wait. `Proposals` fails those in flight. */
  stop(cause?: unknown): void {
    const options = cause === undefined ? undefined : { cause }
    this.#stopped ??= new Stopped('none', options)
    this.#turnEnd.cancel()
    this.#failWaiting(this.#stopped, new Stopped('unknown', options))
  }

  onQueued(term: Term): void {
    this.#awaitsAnswer = false
    this.#term = term
  }

  onFailed(command: OrderedCommand<R>, error: Error): void {
    if (!isWorthRetrying(command, error)) {
      command.end()
      return command.observer.failed(error)
    }
    if (command.stage === 'proposed') this.#refusal = error
    if (error instanceof Unanswered || error instanceof Overtaken) command.unknownOutcome = error
    if (error instanceof SessionExpired) this.#session = undefined
    command.stage = 'waiting'
    this.#inFlight--
    this.#returned.push(command)
    if (command.observer.closed === true) command.end()
  }

  onEnded(command: OrderedCommand<R>): void {
    if (command.stage !== 'waiting') this.#inFlight--
    this.#count--
    this.#bytes -= sizeOf(command)
  }

  /** Commands without a request id also need the session, which remembers a limited number of results. */
  #isFullFor(request?: RequestHeader): boolean {
    if (this.#bytes > this.proposals.limits.maxUncommittedBytes) return true
    return request === undefined && this.#count >= this.options.sessionLimits.results
  }

  #overload(): Overloaded {
    this.#hasOverloaded = true
    this.overloaded++
    return new Overloaded(`${this.#count} commands of ${this.#bytes} bytes wait: try again later`)
  }

  #onRefused(error: Error, state: State): void {
    this.#refusal = undefined
    this.#awaitsAnswer = false
    // A leader that transfers its leadership may still fail to, and lead on.
    const isElsewhere =
      error instanceof NotLeader && error.leader !== undefined && state.role.type !== 'leader'
    if (isElsewhere || error instanceof NoSpace) return this.#failWaiting(error)
    const term = this.#inFlight > 0 ? this.#term : state.term
    this.#refusedBy = { term, leader: leaderOf(state) }
  }

  #proposeNext(): void {
    if (this.#count === 0 || this.#awaitsAnswer || this.#refusedBy !== undefined) return
    if (this.#state?.snapshots.restoring !== undefined) return
    if (this.#returned.length > 0 || this.#failedOpening !== undefined) {
      if (this.#inFlight > 0) return
      this.#requeue()
      this.#forgetUnopenedSession()
      this.#dropClosed()
    }
    const batch = this.#nextBatch()
    if (batch.length === 0) return
    const within = this.#inFlight > 0 ? this.#term : undefined
    this.#inFlight += batch.length
    this.#awaitsAnswer = true
    this.proposals.requestAll(batch, { within, isForwarded: this.options.isForwarded })
  }

  /** Takes the first commands that wait, or opens the session that they need. */
  #nextBatch(): EncodedRequest<R>[] {
    const batch: EncodedRequest<R>[] = []
    const waiting = this.#waiting
    const { maxAppendBytes } = this.proposals.limits
    for (let bytes = 0; waiting.first !== undefined; waiting.shift()) {
      const command = waiting.first
      if (command.stage === 'ended') continue
      if (bytes > 0 && bytes + command.payload.length > maxAppendBytes) break
      if (!command.tryNumber(this.#session)) {
        return bytes === 0 && this.#session === undefined ? [this.#opening()] : batch
      }
      command.stage = 'proposed'
      bytes += sizeOf(command)
      batch.push(command)
    }
    return batch
  }

  /** Commands follow this entry in its term without waiting for its commit, so they share its fate. */
  #opening(): EncodedRequest<R> {
    const { sessionLimits } = this.options
    let session: OwnSession | undefined
    return {
      request: sessionLimits,
      payload: encodeOwner(SERVER_OWNER),
      queued: (index, term) => {
        session = { id: { index, term }, window: new SessionWindow(sessionLimits.results) }
        this.#session = session
        this.onQueued(term)
        this.#dropClosed()
      },
      applied: () => void this.#inFlight--,
      failed: (error) => {
        this.#inFlight--
        if (session === undefined) this.#refusal = error
        else this.#failedOpening = { session, error }
      },
    }
  }

  /** No request has taken effect in a session that never opened, so all may get new ids. */
  #forgetUnopenedSession(): void {
    if (this.#failedOpening === undefined) return
    const { session, error } = this.#failedOpening
    this.#failedOpening = undefined
    if (!(error instanceof Superseded) && this.#mayHaveOpened(session.id, this.#state!)) return
    this.#session = undefined
    for (const command of this.#waiting) {
      if (command.session === session) command.unknownOutcome = undefined
    }
  }

  /** A witness has no sessions, and a machine forgets one that was not used for too many entries. */
  #mayHaveOpened(session: Session, state: State): boolean {
    const isOld = state.commitIndex - session.index > this.options.sessionLimits.entries
    return isStateless(state) || isOld || this.options.mayBeOpen(session)
  }

  /** Callers may have cancelled while their commands had to wait. */
  #dropClosed(): void {
    for (const command of this.#waiting) if (command.observer.closed === true) command.cancel()
  }

  #requeue(): void {
    const returned = this.#returned.splice(0).sort((a, b) => a.rank - b.rank)
    this.#waiting = stillWaiting([...returned, ...this.#waiting])
  }

  #failWaiting(error: Error, inDoubt?: Error): void {
    this.#requeue()
    const failed = [...this.#waiting]
    this.#waiting = new Fifo()
    for (const command of failed) command.end()
    for (const { observer, unknownOutcome } of failed) {
      notifyFailure(observer, unknownOutcome === undefined ? error : (inDoubt ?? unknownOutcome))
    }
  }
}

function isWorthRetrying<R>(command: OrderedCommand<R>, error: Error): boolean {
  if (command.stage === 'proposed') return !(error instanceof Stopped)
  if (error instanceof SessionExpired) {
    return (
      !error.wasApplied && command.session !== undefined && command.unknownOutcome === undefined
    )
  }
  return error instanceof Superseded || error instanceof Overtaken || error instanceof Unanswered
}

const sizeOf = <R>({ payload }: OrderedCommand<R>): number =>
  LENGTH_BYTES + SESSION_HEADER_BYTES + payload.length

const stillWaiting = <R>(commands: Iterable<OrderedCommand<R>>): Fifo<OrderedCommand<R>> =>
  new Fifo([...commands].filter(({ stage }) => stage === 'waiting'))
