import { defer, EMPTY, filter, map, of, Subject, take, type Observable } from 'rxjs'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Term } from '../../lib/protocol/types.ts'

/** Knows whether the leadership of this server ends. It sees each step before any caller gets an error of that step. */
export class Leadership {
  /** 0 while this server does not lead. */
  #term: Term = 0
  #isTransferring = false
  #refusals = 0
  readonly #change$ = new Subject<void>()

  onStep({ state: { role, term }, answers }: Step): void {
    const led = role.type === 'leader' ? term : 0
    if (led !== this.#term) this.#refusals = 0
    this.#term = led
    this.#isTransferring = role.type === 'leader' && role.transfer !== undefined
    for (const answer of answers) if (answer.type === 'notLeader') this.#refusals++
  }

  /** Work that begins again must find the streams of the node up to date. */
  afterStep(): void {
    if (this.#change$.observed) this.#change$.next()
  }

  /** See `RoleOrigin`. */
  refusalsIn(term: Term, known: number): Observable<number> {
    return defer(() => {
      if (this.#term !== term) return EMPTY
      if (this.#refusals === known || !this.#isTransferring) return of(this.#refusals)
      return this.#change$.pipe(
        filter(() => this.#term !== term || !this.#isTransferring),
        take(1),
        filter(() => this.#term === term),
        map(() => this.#refusals),
      )
    })
  }
}
