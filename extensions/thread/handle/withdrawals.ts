import { BehaviorSubject, filter, noop, take } from 'rxjs'
import type { Caller } from '../link/caller.ts'

/** The counterpart of `host/withdrawals.ts`. */
export class Withdrawals {
  readonly #known$ = new BehaviorSubject(0)
  /** Emits as soon as they are known, which is usually at once. What the node has withdrawn is unsubscribed before. */
  readonly known$ = this.#known$.pipe(
    filter(() => this.areKnown),
    take(1),
  )

  constructor(private readonly caller: Caller) {
    const next = (count: number): void => this.#known$.next(count)
    caller.open(['withdrawals.sent$'], { next, error: noop, complete: noop })
  }

  /** Whether the application has heard of all that the node has withdrawn by now. */
  get areKnown(): boolean {
    return this.#known$.value === this.caller.wire.withdrawals
  }
}
