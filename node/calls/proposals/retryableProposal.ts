import { CommandFailed, RaftError } from '../../../lib/protocol/errors.ts'
import { SessionExpired, type RequestHeader } from '../../../lib/protocol/requests/sessions.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { CommandResult } from '../../machines/common/sessions.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'
import type { RequestIdLease, RequestIds } from './requestIds.ts'

/** The parts of a node that a proposal needs. */
export interface ProposalContext<C, R> {
  readonly requestIds: RequestIds
  readonly request: (
    command: C,
    request: RequestHeader,
    observer: SubmitObserver<R>,
    encoded?: Uint8Array,
  ) => void
  /** The result of a request, if this server knows it. */
  readonly find: (request: RequestHeader) => CommandResult | undefined
}

/** Notifies the observer of a later attempt. */
type Replay<R> = (observer: SubmitObserver<R>) => void

/**
 * A command that is applied once, however often it is attempted. It keeps its request id while an attempt may have
 * taken effect. After a refusal without effect, the next attempt gets a new id, so that old ones do not pile up.
 */
export class RetryableProposal<C, R> {
  #lease: RequestIdLease | undefined
  #attemptsWithoutSession = 0
  /** Attempts that were proposed, and have no outcome yet. */
  #pendingAttempts = 0
  /** Whether an attempt ended with an unknown outcome. */
  #mayHaveApplied = false
  /** Set once the outcome of the command is final. */
  #replay: Replay<R> | undefined
  #isRefused = false
  /** The session of the latest attempt. */
  #sessionIndex = 0

  constructor(
    private readonly command: C,
    private readonly context: ProposalContext<C, R>,
    /** From the caller, who then numbers the commands. */
    private readonly givenId?: RequestHeader,
    /** A copy, because the caller may change its command while the session opens, or before a retry. */
    private readonly encoded?: Uint8Array,
  ) {}

  /** Whether an attempt may have taken effect, or still can. */
  get mayTakeEffect(): boolean {
    return this.#attemptsWithoutSession > 0 || this.isOutcomeUnknown
  }

  /** Whether an attempt may have entered a log, without a known outcome. */
  get isOutcomeUnknown(): boolean {
    return this.#pendingAttempts > 0 || this.#mayHaveApplied
  }

  /** Whether the latest attempt was refused without effect, so that an immediate retry would be refused too. */
  get isRefused(): boolean {
    return this.#isRefused
  }

  attempt(observer: SubmitObserver<R>, isLast = false): void {
    if (this.#replay !== undefined) return this.#replay(observer)
    const lease = this.#acquireLease()
    if (lease instanceof Error) return observer.failed(lease)
    this.#attemptsWithoutSession++
    const begin = (): void => {
      this.#attemptsWithoutSession--
      this.#pendingAttempts++
    }
    lease.use(
      (request) => {
        begin()
        this.#propose(request, observer, isLast)
      },
      (error) => {
        begin()
        this.#onFailed(error, observer)
      },
    )
  }

  #acquireLease(): RequestIdLease | RaftError {
    if (this.#lease !== undefined) return this.#lease
    const { requestIds } = this.context
    const lease =
      this.givenId === undefined ? requestIds.allocate(this) : leaseOfGivenId(this.givenId)
    if (!(lease instanceof Error)) this.#lease = lease
    return lease
  }

  /** Implements `SequenceOwner`: later attempts fail, because the cluster forgets the result. */
  expire(): boolean {
    if (this.#attemptsWithoutSession > 0 || this.#pendingAttempts > 0) return false
    this.#replay = (observer) => observer.failed(new SessionExpired(this.#sessionIndex, 'unknown'))
    return true
  }

  #propose(request: RequestHeader, observer: SubmitObserver<R>, isLast: boolean): void {
    if (observer.closed === true) {
      this.#pendingAttempts--
      return this.#releaseUnlessNeeded()
    }
    this.#sessionIndex = request.session.index
    const { context, command } = this
    const known = context.find(request)
    if (known !== undefined) return this.#useKnownResult(known, observer)
    const attempt: SubmitObserver<R> = {
      queued: (index, term) => {
        this.#isRefused = false
        observer.queued?.(index, term)
      },
      committed: (index, term) => observer.committed?.(index, term),
      applied: (result, index, term) => this.#onApplied(result, index, term, observer),
      failed: (error) => {
        if (!(error instanceof SessionExpired) || error.wasApplied)
          return this.#onFailed(error, observer)
        this.#onSessionExpired(observer, isLast)
      },
    }
    context.request(command, request, attempt, this.encoded)
  }

  /** This server has applied the command already, after an earlier attempt. */
  #useKnownResult(known: CommandResult, observer: SubmitObserver<R>): void {
    const { index, term } = known
    observer.committed?.(index, term)
    if (known.ok) this.#onApplied(known.result as R, index, term, observer)
    else this.#onFailed(new CommandFailed(index, known.error), observer)
  }

  #onApplied(result: R, index: Index, term: Term, observer: SubmitObserver<R>): void {
    this.#pendingAttempts--
    this.#finish((later) => later.applied(result, index, term))
    observer.applied(result, index, term)
  }

  #onFailed(error: Error, observer: SubmitObserver<R>): void {
    this.#pendingAttempts--
    // Another attempt knows the outcome of the command.
    if (this.#replay !== undefined) return this.#replay(observer)
    this.#isRefused = error instanceof RaftError && error.retryable && error.outcome === 'none'
    if (error instanceof CommandFailed || error instanceof SessionExpired)
      this.#finish((later) => later.failed(error))
    else if (!(error instanceof RaftError) || error.outcome === 'unknown') {
      this.#mayHaveApplied = true
    } else this.#releaseUnlessNeeded()
    observer.failed(error)
  }

  /**
   * This attempt had no effect. If no earlier one can have had any, the command is proposed once more in a new session.
   */
  #onSessionExpired(observer: SubmitObserver<R>, isLast: boolean): void {
    this.#pendingAttempts--
    if (this.#replay !== undefined) return this.#replay(observer)
    this.#lease?.onSessionExpired()
    const outcome = this.mayTakeEffect || this.givenId !== undefined ? 'unknown' : 'none'
    const error = new SessionExpired(this.#sessionIndex, outcome)
    if (outcome === 'unknown') this.#finish((later) => later.failed(error))
    else this.#releaseUnlessNeeded()
    if (outcome === 'unknown' || isLast) observer.failed(error)
    else this.attempt(observer, true)
  }

  #finish(replay: Replay<R>): void {
    this.#replay = replay
    this.#mayHaveApplied = false
    this.#lease?.release()
  }

  #releaseUnlessNeeded(): void {
    if (this.mayTakeEffect) return
    this.#lease?.release()
    this.#lease = undefined
  }
}

const nothing = (): void => undefined

const leaseOfGivenId = (request: RequestHeader): RequestIdLease => ({
  use: (propose) => propose(request),
  release: nothing,
  onSessionExpired: nothing,
})
