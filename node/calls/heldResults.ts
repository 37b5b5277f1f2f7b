import type { Observable, Observer, SchedulerLike } from 'rxjs'
import type { Hold } from '../../lib/boundary/hold.ts'
import type { CommandFailed } from '../../lib/protocol/errors.ts'
import { codeOf } from '../../lib/protocol/errors/raftError.ts'
import { Fifo } from '../../lib/protocol/support/fifo.ts'
import type { Index, Term } from '../../lib/protocol/types.ts'
import type { InContext } from '../../lib/support/asyncContext.ts'
import { ATTEMPT, noteAttempt, type Attempt } from '../../lib/support/attempt.ts'
import { PASSAGE, type Retrying } from '../../lib/support/commandRules.ts'
import { callSafely } from '../../lib/support/report.ts'
import { TurnEnd } from '../../lib/support/turnEnd.ts'
import type { SubmitObserver } from '../../lib/types/node.ts'

/** Whether an error is the result of a command in the log. Others, such as a refusal or a timeout, must not be late. */
export const isResult = (error: unknown): boolean =>
  codeOf(error) === 'command-failed' && (error as CommandFailed).index > 0

/** Whether the options of a read allow an old state, so that no caller can count on the selectors. */
function allowsOldState(options: unknown): boolean {
  const { consistency } = Object(options) as { consistency?: unknown }
  return consistency === 'stale' || 'within' in Object(consistency)
}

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

  promise<T>(
    promise: Promise<T>,
    copy: ((value: T) => T) | undefined,
    fail: (error: unknown) => T | Promise<T>,
    options: unknown,
  ): Promise<T> {
    if (options !== undefined && allowsOldState(options)) return promise.then(copy, fail)
    return promise.then(
      (value) => {
        const own = copy === undefined ? value : copy(value)
        return this.isOn ? this.#passed().then(() => own) : own
      },
      (error: unknown) =>
        this.isOn && isResult(error) ? this.#passed().then(() => fail(error)) : fail(error),
    )
  }

  observer<T>(observer: Observer<T>, isEarly: () => boolean): Observer<T> {
    let waiting = 0
    const pass = <V>(notify: (value: V) => void, value: V, mayWait: boolean): void => {
      if (!mayWait || isEarly() || !this.isOn) return notify(value)
      waiting++
      this.pass(() => (waiting--, notify(value)), undefined)
    }
    return {
      next: (value) => pass(observer.next, value, true),
      error: (error: unknown) => pass(observer.error, error, waiting > 0 || isResult(error)),
      complete: () => pass(observer.complete, undefined, waiting > 0),
    }
  }

  #passed(): Promise<void> {
    return new Promise((resolve) => this.pass(resolve, undefined))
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
