import type { Subscriber, Unsubscribable } from 'rxjs'
import { CommandFailed, RaftError, type Outcome } from '../../../lib/protocol/errors.ts'
import { SessionExpired } from '../../../lib/protocol/requests/sessions.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { ANY_LOGIN } from '../../../lib/support/callLogin.ts'
import type { DeadlineObserver } from '../../../lib/support/deadlines.ts'
import type { Consistency } from '../../../lib/types/node.ts'
import { CONSISTENCY, REQUEST } from '../protocol/codes.ts'
import { InvalidRequest, ResultLost, ServerError } from '../protocol/errors.ts'
import type { FrameWriter } from '../protocol/frameWriter.ts'
import type { CallTimeout } from './callTimeouts.ts'
import type { RequestHandler, SessionHeader } from './connectionTypes.ts'
import type { Login } from './login.ts'
import type { ClientSession } from './session.ts'
import { isTokenReplaced } from './tokenSource.ts'

/** `queued`: it waits to be sent. `sent`: an answer may come. `idle`: the router does not have it. */
type RequestPhase = 'idle' | 'queued' | 'sent'

/** A command or a query, until it has an answer. */
export interface PendingRequest extends RequestHandler {
  /**
   * Counts requests in the order in which they were submitted. One that is sent again goes before later ones.
   */
  ordinal: number
  phase: RequestPhase
  /** Whether anybody waits for the answer. */
  readonly hasObservers: boolean
  readonly outcome: Outcome
  /** Why a server refused it the last time. */
  readonly refusal: RaftError | undefined
  /** Called when the connection on which it was sent is lost. */
  readonly lost: () => void
  /** Called when it will not be sent again. */
  readonly abandon: () => void
  /** Notifies all observers. */
  readonly fail: (error: RaftError) => void
}

/** What a request needs of the request router. */
export interface RequestOwner {
  /** Queues a request. Returns the error if it cannot be accepted. */
  submit(request: PendingRequest): RaftError | undefined
  /** The error of a request that timed out. */
  timeoutError(request: PendingRequest, ms: number): RaftError
  /** The request has its final answer. */
  done(): void
  /** The command is in the log, or may get there. */
  mayBeApplied(command: PendingRequest): void
  /** A server refused the request, and it has to be sent again. */
  refused(request: PendingRequest): void
}

/** The entry of a command, and the result that the state machine returned. */
export interface ProposeResult<R> {
  readonly index: Index
  readonly term: Term
  readonly result: R
}

/** Notified of the result of a command. */
export interface ProposalObserver<R> {
  applied(proposed: ProposeResult<R>): void
  failed(error: RaftError): void
}

type End<R> = ProposeResult<R> | RaftError

const NO_OBSERVERS: readonly never[] = []

/** A command that is applied once, however often it is sent and however many observers it has. */
export class PendingProposal<R> implements PendingRequest {
  session: ClientSession | undefined
  ordinal = 0
  phase: RequestPhase = 'idle'
  refusal: RaftError | undefined
  #sequence = -1
  /** The header of the latest attempt, if that sets a floor. */
  #floor: SessionHeader | undefined
  /** Whether an earlier attempt may have taken effect, or may yet. */
  #isInDoubt = false
  #isExpired = false
  #end: End<R> | undefined
  #observers: readonly ProposalObserver<R>[] = NO_OBSERVERS

  constructor(
    readonly bytes: Uint8Array,
    private readonly owner: RequestOwner,
    /** The login at which it was made. A retry keeps it. */
    public login: Login | typeof ANY_LOGIN,
  ) {}

  get hasObservers(): boolean {
    return this.#observers.length > 0
  }

  get outcome(): 'none' | 'unknown' {
    return this.#isInDoubt ? 'unknown' : 'none'
  }

  get header(): SessionHeader | undefined {
    return this.#floor ?? this.session
  }

  /** Whether servers may answer that this command needs a new number. */
  get isBelowFloor(): boolean {
    return this.session?.isBelowFloor(this.#sequence) === true
  }

  /** Returns whether the caller has to submit the command. */
  addObserver(observer: ProposalObserver<R>): boolean {
    if (this.#end !== undefined) {
      notify(observer, this.#end)
      return false
    }
    this.#observers = this.hasObservers ? [...this.#observers, observer] : [observer]
    this.#noteInterest()
    return this.phase === 'idle'
  }

  removeObserver(observer: ProposalObserver<R>): void {
    if (this.hasObservers) this.#observers = this.#observers.filter((other) => other !== observer)
    this.#noteInterest()
  }

  /** Lets the next attempt set a floor, if the order needs one. Returns whether it does. */
  trySetFloor(): boolean {
    this.#floor = this.session?.floorFor(this.#sequence)
    return this.#floor !== undefined
  }

  /** A command gives up a number in an expired session, or later commands in the next session would pass it. */
  needsSequence(): boolean {
    if (this.session?.hasExpired === true && !this.#isInDoubt) this.#release()
    return this.session === undefined
  }

  /** Gives the command its sequence number. Returns false if the session has none left. */
  assignSequence(session: ClientSession): boolean {
    const sequence = session.allocate(this)
    if (sequence < 0) return false
    this.session = session
    this.#sequence = sequence
    return true
  }

  write(writer: FrameWriter, id: number): void {
    writer.item(REQUEST.propose, id, 8)
    writer.u53(this.#sequence)
    writer.writeBytes(this.bytes)
  }

  /** Asks for a session. The server opens it only if it allows this command. */
  writeSessionRequest(writer: FrameWriter, id: number): void {
    writer.item(REQUEST.sessionFor, id, 0)
    writer.writeBytes(this.bytes)
  }

  /** Ends a command that is not in flight, for good. */
  refuse(error: RaftError): void {
    this.#finish(error)
  }

  /** Nobody waits for the result, and the command is not sent again. */
  abandon(): void {
    this.phase = 'idle'
    if (!this.#isInDoubt) this.#release()
  }

  /** Called by {@link ClientSession} when it needs the sequence number. */
  expire(): boolean {
    if (this.phase !== 'idle' || this.hasObservers) return false
    this.#end = new SessionExpired(this.session?.index ?? 0, 'unknown')
    return true
  }

  /** The command was sent, and no answer will come. */
  lost(): void {
    this.phase = 'idle'
    this.#isInDoubt = true
    this.owner.mayBeApplied(this)
    this.#noteInterest()
  }

  mayRenew(): boolean {
    return !isTokenReplaced(this.refusal)
  }

  applied(result: unknown, index: Index, term: Term): void {
    this.#finish({ index, term, result: result as R })
    this.owner.done()
  }

  failed(error: RaftError): void {
    if (this.#isRetryable(error)) this.owner.refused(this)
    else this.owner.done()
  }

  /** Returns whether the command has to be sent again. */
  #isRetryable(error: RaftError): boolean {
    this.phase = 'idle'
    if (error instanceof SessionExpired && !error.wasApplied)
      return error.outcome === 'none' ? this.#neverApplied() : this.#expired(error)
    if (error instanceof ResultLost || error instanceof SessionExpired) {
      this.#finish(error)
      return false
    }
    if (error.outcome === 'unknown') this.lost()
    else this.refusal = error
    if (error.retryable || error.outcome === 'unknown') return true
    this.#finish(this.#isInDoubt ? inDoubt(error) : error)
    return false
  }

  /** Notifies all observers. A later subscription may submit the command again. */
  fail(error: RaftError): void {
    const all = this.#observers
    this.#observers = NO_OBSERVERS
    this.#noteInterest()
    for (const observer of all) observer.failed(error)
  }

  /** No attempt has taken effect, and none can. So the command is sent again under a new number. */
  #neverApplied(): true {
    this.#isInDoubt = false
    this.#release()
    return true
  }

  /**
   * The session had expired. If no earlier attempt can have taken effect, the command is sent again in a new
   * session.
   */
  #expired({ session }: SessionExpired): boolean {
    if (this.#isInDoubt || this.#isExpired) {
      this.#finish(new SessionExpired(session, this.outcome))
      return false
    }
    this.#isExpired = true
    if (this.session !== undefined) this.session.hasExpired = true
    this.#release()
    return true
  }

  #finish(end: End<R>): void {
    this.phase = 'idle'
    // A check that has failed has decided nothing, so `retry()` asks again.
    if (!isUndecided(end)) this.#end = end
    if (!(end instanceof InvalidRequest)) this.owner.mayBeApplied(this)
    if (this.#floor !== undefined && isFromLog(end)) this.session?.onFloorApplied(this.#sequence)
    this.#release(end instanceof RaftError && end.outcome === 'unknown')
    const all = this.#observers
    this.#observers = NO_OBSERVERS
    for (const observer of all) notify(observer, end)
  }

  /** Only a command in doubt can reach the log behind the client's back. */
  #noteInterest(): void {
    if (this.#isInDoubt) this.session?.setGivenUp(this.#sequence, !this.hasObservers)
  }

  #release(mayTakeEffect = false): void {
    this.session?.setGivenUp(this.#sequence, mayTakeEffect)
    this.session?.release(this.#sequence)
    this.session = undefined
  }
}

const isFromLog = (end: End<unknown>): boolean =>
  !(end instanceof RaftError) || (end instanceof CommandFailed && end.index > 0)

const isUndecided = (end: End<unknown>): boolean =>
  end instanceof InvalidRequest && end.hasCheckFailed && end.outcome === 'none'

function notify<R>(observer: ProposalObserver<R>, end: End<R>): void {
  if (end instanceof RaftError) observer.failed(end)
  else observer.applied(end)
}

/**
 * One subscriber that waits for a result, with its timeout and its projection. It is one object, because
 * there is one for each command.
 */
export class ResultSubscription<R, T>
  implements ProposalObserver<R>, DeadlineObserver, Unsubscribable
{
  readonly #timer: Unsubscribable

  constructor(
    private readonly proposal: PendingProposal<R>,
    private readonly router: RequestOwner,
    private readonly subscriber: Subscriber<T>,
    private readonly project: (proposed: ProposeResult<R>) => T,
    private readonly timeout: CallTimeout,
  ) {
    this.#timer = timeout.deadlines.set(timeout.ms, this)
    const refusal = proposal.addObserver(this) ? router.submit(proposal) : undefined
    if (refusal !== undefined) subscriber.error(refusal)
  }

  applied(proposed: ProposeResult<R>): void {
    let value: T
    try {
      value = this.project(proposed)
    } catch (error) {
      return this.subscriber.error(error)
    }
    this.subscriber.next(value)
    this.subscriber.complete()
  }

  failed(error: RaftError): void {
    this.subscriber.error(error)
  }

  onDeadline(): void {
    // The subscriber may make its next call before it unsubscribes.
    this.proposal.removeObserver(this)
    this.subscriber.error(this.router.timeoutError(this.proposal, this.timeout.ms))
  }

  unsubscribe(): void {
    this.#timer.unsubscribe()
    this.proposal.removeObserver(this)
  }
}

/** A query. It changes nothing, so it is sent again whenever its answer may be lost. */
export class PendingQuery<A> implements PendingRequest {
  ordinal = 0
  phase: RequestPhase = 'idle'
  refusal: RaftError | undefined
  readonly outcome = 'none'

  constructor(
    readonly bytes: Uint8Array,
    private readonly consistency: Consistency,
    private readonly subscriber: Subscriber<A>,
    private readonly owner: RequestOwner,
    /** It is a step of a command, which a new token could leave behind. */
    private readonly keepsLogin = false,
  ) {}

  get hasObservers(): boolean {
    return !this.subscriber.closed
  }

  write(writer: FrameWriter, id: number): void {
    const { consistency } = this
    writer.item(REQUEST.query, id, 9)
    if (typeof consistency === 'string') {
      writer.u8(CONSISTENCY[consistency])
      writer.u53(0)
    } else if ('within' in consistency) {
      writer.u8(CONSISTENCY.within)
      writer.u53(Math.floor(consistency.within))
    } else {
      writer.u8(CONSISTENCY.atLeast)
      writer.u53(consistency.atLeast)
    }
    writer.writeBytes(this.bytes)
  }

  lost(): void {
    this.phase = 'idle'
  }

  abandon(): void {
    this.phase = 'idle'
  }

  mayRenew(): boolean {
    return !this.keepsLogin && !isTokenReplaced(this.refusal)
  }

  answered(answer: unknown): void {
    this.phase = 'idle'
    this.subscriber.next(answer as A)
    this.subscriber.complete()
    this.owner.done()
  }

  failed(error: RaftError): void {
    this.phase = 'idle'
    this.refusal = error
    if (error.retryable) return this.owner.refused(this)
    this.subscriber.error(error)
    this.owner.done()
  }

  fail(error: RaftError): void {
    this.subscriber.error(error)
  }
}

/** A server that refuses one attempt says nothing about an earlier one. */
function inDoubt(error: RaftError): RaftError {
  if (error instanceof InvalidRequest) {
    const { reason, hasCheckFailed, message } = error
    return Object.assign(new InvalidRequest(reason, 'unknown', hasCheckFailed), { message })
  }
  if (isFromLog(error)) return error
  const kind = error instanceof ServerError ? error.kind : error.code
  return new ServerError(kind, error.message, 'unknown', false)
}
