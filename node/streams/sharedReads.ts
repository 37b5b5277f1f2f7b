import {
  catchError,
  concat,
  defer,
  EMPTY,
  finalize,
  Observable,
  share,
  shareReplay,
  take,
  tap,
} from 'rxjs'
import { Stopped } from '../../lib/protocol/errors.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { View } from '../machines/driver.ts'
import { canRead, type Source } from './source.ts'

/** What the subscribers of one key share. */
interface Run<V> {
  readonly views$: Observable<V>
  /** One read for those that are about to complete, while `views$` may be resting. */
  last?: { readonly index: Index; readonly view$: Observable<V> }
}

/** Runs one reader for all subscribers of a key, and keeps nothing of it after the last. */
export class SharedReads<V extends View> {
  readonly #runs = new Map<unknown, Run<V>>()

  constructor(private readonly source: Pick<Source, 'core' | 'handlers' | 'views'>) {}

  /** Emits the views of `reader$` in the order of their indexes, none from before the subscription, and the latest before it completes. */
  read(key: unknown, reader$: Observable<V>): Observable<V> {
    const { core, handlers, views } = this.source
    // By hand, because each operator here would run for each subscriber and change.
    return new Observable((subscriber) => {
      let first = core.state.appliedIndex
      const next = (view: V): void => {
        if (view.index < first) return
        first = view.index + 1
        subscriber.next(view)
      }
      const error = (cause: unknown): void => subscriber.error(cause)
      const complete = (): void => subscriber.complete()
      const joined = this.#runs.get(key)
      const run = joined ?? this.#start(key, reader$)
      const catchUp$ = defer(() => (canRead(core, first) ? this.#last(run, reader$) : EMPTY)).pipe(
        tap(next),
        catchError((cause: unknown) => {
          if (!(cause instanceof Stopped)) error(cause)
          return EMPTY
        }),
      )
      subscriber.add(views.add(catchUp$))
      subscriber.add(concat(handlers.viewEnd$, catchUp$).subscribe({ complete }))
      subscriber.add(run.views$.subscribe({ next, error, complete }))
      // The last view may be out of date, or from a server that differs by now, so a newcomer reads once by itself.
      if (joined !== undefined) subscriber.add(reader$.pipe(take(1)).subscribe({ next, error }))
    })
  }

  #start(key: unknown, reader$: Observable<V>): Run<V> {
    const forget = (): void => {
      if (this.#runs.get(key) === run) this.#runs.delete(key)
    }
    const run: Run<V> = { views$: reader$.pipe(finalize(forget), share()) }
    this.#runs.set(key, run)
    return run
  }

  #last(run: Run<V>, reader$: Observable<V>): Observable<V> {
    const index = this.source.core.state.appliedIndex
    if (run.last?.index !== index)
      run.last = {
        index,
        view$: reader$.pipe(take(1), shareReplay({ bufferSize: 1, refCount: true })),
      }
    return run.last.view$
  }
}
