import type { Observable } from 'rxjs'
import { Stopped } from '../protocol/errors.ts'
import { codeOf } from '../protocol/errors/raftError.ts'
import type { Host } from './boundary.ts'
import { Endings, type Ending } from './endings.ts'
import { withOrigin } from './roleOrigin.ts'
import { afterTurn, yieldThen } from './yieldThen.ts'

/** The endings of a node, which can also fail and drain. */
export class NodeEndings extends Endings {
  /** Whether the failure of the node has reached a subscriber or a caller. */
  #hasDeliveredFailure = false
  /** Whether a promise has got `Overloaded` since the last drain. */
  #hasRejected = false

  constructor(private readonly host: Host) {
    super(host.scheduler, host.failure, host.hold)
  }

  override observable<T>(source$: Observable<T>, ending: Ending): Observable<T> {
    const guarded$ = super.observable(source$, ending)
    return ending.hasRole ? withOrigin(guarded$, this.host) : guarded$
  }

  override rejection(error: unknown): unknown {
    this.#hasRejected ||= codeOf(error) === 'overloaded'
    return this.errorOf(error, true)
  }

  /** Runs `work` once the refusals of this turn have reached their callers, if some may be late. */
  afterRefusals(work: () => void): void {
    const later = (): void => yieldThen(work, this.scheduler)
    const full = [this.failures, this.answers].filter(({ isFull }) => isFull)
    for (const throttle of full) throttle.pass(later)
    // A rejection takes some microtasks.
    yieldThen(() => {
      const hasRejected = this.#hasRejected
      this.#hasRejected = false
      if (hasRejected) work()
    }, this.scheduler)
  }

  /** Runs `work` in the next turn, unless the failure of the node has reached the application by then. */
  unlessFailureIsDelivered(work: () => void): void {
    const check = (): void => void (this.#hasDeliveredFailure || work())
    // Virtual time passes without the microtasks in which a promise rejects.
    this.scheduler.schedule(() => (this.hasPromised ? afterTurn(check) : check()))
  }

  /** The state of a failed node throws the bare cause at its readers. */
  protected override errorOf(error: unknown, isCall: boolean): unknown {
    const failure = this.failure()
    if (failure === undefined) return error
    this.#hasDeliveredFailure = true
    if (isCall) return error === failure.cause ? new Stopped('unknown', failure) : error
    return error instanceof Stopped && error.cause === failure.cause ? failure.cause : error
  }
}
