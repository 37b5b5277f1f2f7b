import type { Observable, SchedulerLike } from 'rxjs'
import { isResult, type Hold } from '../../lib/boundary/hold.ts'
import { Fifo } from '../../lib/protocol/support/fifo.ts'
import type { Index, Term } from '../../lib/protocol/types.ts'
import type { InContext } from '../../lib/support/asyncContext.ts'
import { ATTEMPT, noteAttempt, type Attempt } from '../../lib/support/attempt.ts'
import { PASSAGE, type Retrying } from '../../lib/support/commandRules.ts'
import { callSafely } from '../../lib/support/report.ts'
import { TurnEnd } from '../../lib/support/turnEnd.ts'
import type { SubmitObserver } from '../../lib/types/node.ts'

/** The queue that runs the selectors of a node. */
interface Selectors {
  readonly isEmpty: boolean
  readonly mayLag: boolean
  readonly worked$: Observable<void>
  round(): () => boolean
}

/** The results of one turn wait for the same runs. */
interface Round {
  isOver: () => boolean
}

/**
 * Results that the node knows, while selectors have yet to emit their state. Their calls have ended within the node, so
 * no timeout or stop can change them. Each waits for one run of a selector at most, whatever is written meanwhile.
 */
export class HeldResults implements Hold {
  readonly #results = new Fifo<{ readonly round: Round; readonly deliver: () => void }>()
  readonly #turnEnd: TurnEnd
  #selectors: Selectors | undefined
  #open: Round | undefined
  #isReleasing = false
  #hasEnded = false

  constructor(inContext: InContext, turnScheduler: SchedulerLike) {
    // A later step of the same turn may be the first that shows the state to the selectors.
    this.#turnEnd = new TurnEnd(() => inContext(() => this.#closeRound(), undefined), turnScheduler)
  }

  get isEmpty(): boolean {
    return this.#results.length === 0
  }

  /** A result on its way out can pass a second wrapper, such as that of a part. */
  get isOn(): boolean {
    if (this.#selectors === undefined || this.#isReleasing || this.#hasEnded) return false
    return !this.isEmpty || this.#selectors.mayLag
  }

  waitFor(selectors: Selectors): void {
    this.#selectors = selectors
    selectors.worked$.subscribe(() => this.#release())
  }

  /** Delivers all results. The selectors of a node that ends have caught up by then, unless it has failed. */
  end(): void {
    this.#hasEnded = true
    this.#turnEnd.cancel()
    this.#release()
  }

  pass<T>(deliver: (value: T) => void, value: T): void {
    if (!this.isOn) return deliver(value)
    const round = (this.#open ??= { isOver: () => false })
    this.#results.push({ round, deliver: () => deliver(value) })
    this.#turnEnd.request()
  }

  submit(submit: (...values: unknown[]) => unknown, values: readonly unknown[]): unknown {
    if (this.#selectors?.isEmpty !== false && this.isEmpty) return submit(...values)
    const [command, own, options] = values
    const observer = new HeldObserver(own as SubmitObserver<unknown>)
    submit(command, observer, options)
    observer.hold = this
    return undefined
  }

  #closeRound(): void {
    this.#open!.isOver = this.#selectors!.round()
    this.#open = undefined
    this.#release()
  }

  #release(): void {
    const [results, wasReleasing] = [this.#results, this.#isReleasing]
    this.#isReleasing = true
    while (results.first !== undefined && (this.#hasEnded || results.first.round.isOver()))
      callSafely(results.shift()!.deliver)
    this.#isReleasing = wasReleasing
  }
}

/** Stands for an observer of `submit` in all but the time of its result. */
class HeldObserver<R> implements SubmitObserver<R> {
  /** Is set after the call, because a result that is there at once does not wait. */
  hold: Hold | undefined
  readonly queued?: (index: Index, term: Term) => void
  readonly committed?: (index: Index, term: Term) => void

  constructor(private readonly own: SubmitObserver<R> & Partial<Retrying<unknown>>) {
    if (own.queued) this.queued = own.queued.bind(own)
    if (own.committed) this.committed = own.committed.bind(own)
  }

  get closed(): boolean {
    return this.own.closed === true
  }

  set [ATTEMPT](attempt: Attempt | undefined) {
    noteAttempt(this.own, attempt)
  }

  get [PASSAGE](): Retrying<unknown>[typeof PASSAGE] {
    return this.own[PASSAGE]
  }

  set [PASSAGE](passage: Retrying<unknown>[typeof PASSAGE]) {
    if (PASSAGE in this.own) this.own[PASSAGE] = passage
  }

  applied(result: R, index: Index, term: Term): void {
    if (this.hold?.isOn) this.hold.pass(() => this.own.applied(result, index, term), undefined)
    else this.own.applied(result, index, term)
  }

  failed(error: Error): void {
    if (this.hold && isResult(error)) this.hold.pass(() => this.own.failed(error), undefined)
    else this.own.failed(error)
  }
}
