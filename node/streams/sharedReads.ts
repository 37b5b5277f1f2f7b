import { finalize, Observable, share, take } from 'rxjs'
import type { View } from '../machines/driver.ts'
import type { Source } from './source.ts'

/** Runs one reader for all subscribers of a key, and keeps nothing of it after the last. */
export class SharedReads<V extends View> {
  readonly #runs = new Map<unknown, Observable<V>>()

  constructor(private readonly source: Pick<Source, 'core' | 'handlers'>) {}

  /** Emits the views of `reader$` in the order of their indexes, and none from before the subscription. */
  read(key: unknown, reader$: Observable<V>): Observable<V> {
    // By hand, because each operator here would run for each subscriber and change.
    return new Observable((subscriber) => {
      let first = this.source.core.state.appliedIndex
      const next = (view: V): void => {
        if (view.index < first) return
        first = view.index + 1
        subscriber.next(view)
      }
      const error = (cause: unknown): void => subscriber.error(cause)
      const complete = (): void => subscriber.complete()
      subscriber.add(this.source.handlers.viewEnd$.subscribe(complete))
      const joined$ = this.#runs.get(key)
      const views$ = joined$ ?? this.#start(key, reader$)
      subscriber.add(views$.subscribe({ next, error, complete }))
      // The last view may be out of date, or from a server that differs by now, so a newcomer reads once by itself.
      if (joined$ !== undefined) subscriber.add(reader$.pipe(take(1)).subscribe({ next, error }))
    })
  }

  #start(key: unknown, reader$: Observable<V>): Observable<V> {
    const forget = (): void => {
      if (this.#runs.get(key) === views$) this.#runs.delete(key)
    }
    const views$: Observable<V> = reader$.pipe(finalize(forget), share())
    this.#runs.set(key, views$)
    return views$
  }
}
