import { defer, from, mergeAll, type Observable } from 'rxjs'

/** The views of a node that have a subscriber. A view may lag behind the state, but must not complete there. */
export class OpenViews {
  readonly #catchUps = new Set<Observable<unknown>>()

  /** Completes when each view has emitted what this server has applied by now. If none lags, that is at once. */
  readonly catchUp$ = defer(() => from([...this.#catchUps]).pipe(mergeAll()))

  /** A node that ends without `stop()` waits for nothing, but most machines answer at once. */
  constructor(ending$: Observable<void>) {
    const catchUpAtOnce = (): void => this.catchUp$.subscribe().unsubscribe()
    ending$.subscribe(catchUpAtOnce)
  }

  /** Returns the function that removes the view. */
  add(catchUp$: Observable<unknown>): () => void {
    this.#catchUps.add(catchUp$)
    return () => this.#catchUps.delete(catchUp$)
  }
}
