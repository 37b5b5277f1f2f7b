import { Observable, Subject } from 'rxjs'

/**
 * A hot stream whose subscribers may skip routine values, or those among them without results. Skipped values cost them
 * nothing, however many they are. All subscribers get a value in the order in which they have subscribed.
 *
 * ```
 * all$          --a--r-R-r--b--r--     r is routine, and R too, but with results
 * withResults$  --a----R----b-----
 * notable$      --a---------b-----
 * ```
 */
export class Broadcast<T> {
  readonly #notable$ = new Subject<T>()
  readonly #results$ = new Subject<T>()
  readonly #routine$ = new Subject<T>()
  readonly notable$ = this.#notable$.asObservable()
  readonly withResults$ = fromEach(this.#notable$, this.#results$)
  readonly all$ = fromEach(this.#notable$, this.#results$, this.#routine$)

  get observed(): boolean {
    return this.#notable$.observed
  }

  next(value: T, isRoutine: boolean, hasResults = false): void {
    const subject$ = !isRoutine ? this.#notable$ : hasResults ? this.#results$ : this.#routine$
    if (subject$.observed) subject$.next(value)
  }

  error(cause: unknown): void {
    this.#notable$.error(cause)
  }

  complete(): void {
    this.#notable$.complete()
  }
}

/** Unlike `merge`, it ends with the first subject, and adds no layer for a value to pass. */
const fromEach = <T>(...subjects: readonly Subject<T>[]): Observable<T> =>
  new Observable((subscriber) => subjects.forEach((subject) => subject.subscribe(subscriber)))
