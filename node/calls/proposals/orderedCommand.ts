import type { Outcome } from '../../../lib/protocol/errors.ts'
import type { RequestHeader, Session } from '../../../lib/protocol/requests/sessions.ts'
import type { SequenceOwner, SessionWindow } from '../../../lib/protocol/requests/sessionWindow.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { ApplyOptions, SubmitObserver } from '../../../lib/types/node.ts'
import type { EncodedRequest } from './proposals.ts'

export interface OwnSession {
  readonly id: Session
  readonly window: SessionWindow
}

/** Decides what follows from each attempt. */
export interface AttemptObserver<R> {
  onQueued(term: Term): void
  onFailed(command: OrderedCommand<R>, error: Error): void
  onEnded(command: OrderedCommand<R>): void
}

/** A command of an `Ordering`, over all its attempts. */
export class OrderedCommand<R> implements EncodedRequest<R>, SequenceOwner {
  stage: 'waiting' | 'proposed' | 'logged' | 'ended' = 'waiting'
  /** The error of an earlier attempt that may have taken effect. */
  unknownOutcome: Error | undefined
  session: OwnSession | undefined
  /** The option of `apply`. */
  onQueued: ApplyOptions['onQueued']
  #sequence = -1

  constructor(
    private readonly attempts: AttemptObserver<R>,
    /** Later calls have higher ranks. */
    readonly rank: number,
    readonly payload: Uint8Array,
    readonly observer: SubmitObserver<R>,
    private readonly givenId: RequestHeader | undefined,
  ) {}

  get request(): RequestHeader {
    if (this.givenId !== undefined) return this.givenId
    const { id, window } = this.session!
    return { session: id, sequence: this.#sequence, lowest: window.lowest }
  }

  /** Returns whether the command has a request id. After an unknown outcome, a new id could apply it twice. */
  tryNumber(session: OwnSession | undefined): boolean {
    if (this.givenId !== undefined || this.unknownOutcome !== undefined) return true
    if (session === undefined) return false
    if (session === this.session) return true
    this.#sequence = session.window.allocate(this)
    this.session = this.#sequence < 0 ? undefined : session
    return this.session !== undefined
  }

  expire(): boolean {
    return false
  }

  queued(index: Index, term: Term): void {
    this.stage = 'logged'
    this.attempts.onQueued(term)
    this.onQueued?.(index, term)
  }

  applied(result: R, index: Index, term: Term): void {
    this.end()
    this.observer.applied(result, index, term)
  }

  failed(error: Error): void {
    this.attempts.onFailed(this, error)
  }

  /** Drops the command unless an attempt is under way. Returns whether it certainly has no effect. */
  cancel(): boolean {
    return this.withdraw() === 'none'
  }

  withdraw(): Outcome | undefined {
    if (this.stage !== 'waiting') return undefined
    this.end()
    return this.unknownOutcome === undefined ? 'none' : 'unknown'
  }

  end(): void {
    this.session?.window.release(this.#sequence)
    this.attempts.onEnded(this)
    this.stage = 'ended'
  }
}
