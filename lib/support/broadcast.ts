import { Observable, Subject } from 'rxjs'

/**
 * A hot stream whose subscribers may skip routine values. Those cost them nothing, however many they are. All subscribers
 * get a value in the order in which they have subscribed.
 *
 * ```
 * all$        --a--r-r-r--b--r--     r is routine
 * notable$    --a---------b-----
 * ```
 */
export class Broadcast<T> {
  readonly #notable$ = new Subject<T>()
  readonly #routine$ = new Subject<T>()
  readonly notable$ = this.#notable$.asObservable()
  readonly all$ = new Observable<T>((subscriber) => {
    this.#notable$.subscribe(subscriber)
    this.#routine$.subscribe(subscriber)
  })

  get observed(): boolean {
    return this.#notable$.observed
  }

  next(value: T, isRoutine: boolean): void {
    const subject = isRoutine ? this.#routine$ : this.#notable$
    if (subject.observed) subject.next(value)
  }

  error(cause: unknown): void {
    this.#notable$.error(cause)
  }

  complete(): void {
    this.#notable$.complete()
  }
}
