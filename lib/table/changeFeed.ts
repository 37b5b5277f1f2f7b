import { Observable, share, Subject, type SchedulerLike, type Subscriber } from 'rxjs'
import { Comparison, NO_ROWS } from './changes.ts'
import type { AnyRows, Change } from './sideBySide.ts'

/** Gives all subscribers one comparison of the tables. */
export class ChangeFeed {
  readonly changes$: Observable<Change>
  /** Begins with the present rows. */
  readonly all$ = new Observable<Change>((subscriber) => this.#catchUp(subscriber))
  /** Whether it is connected, and its first value was `undefined`. */
  hasBegunWithoutRows = false
  #shared: Comparison | undefined
  /** Emits when the shared comparison has got a table, or has reached its latest. */
  readonly #moved$ = new Subject<void>()

  constructor(
    tables$: Observable<AnyRows>,
    private readonly scheduler: SchedulerLike,
    /** A source that does not replay may have given its present table only to the subscribers of rows. */
    private readonly rows: { readonly latest: AnyRows | undefined },
  ) {
    this.changes$ = new Observable<Change>((all) => this.#connect(tables$, all)).pipe(share())
  }

  #connect(tables$: Observable<AnyRows>, subscriber: Subscriber<Change>): void {
    let isComplete = false
    const shared = new Comparison(subscriber, this.scheduler, () => {
      this.#moved$.next()
      if (isComplete && !shared.isBusy) subscriber.complete()
    })
    this.#shared = shared
    subscriber.add(() => {
      if (this.#shared !== shared) return
      this.#shared = undefined
      this.hasBegunWithoutRows = false
    })
    const next = (table: AnyRows): void => {
      if (shared.latest === undefined) this.hasBegunWithoutRows = table === NO_ROWS
      shared.advance(table)
      if (shared.isBusy) this.#moved$.next()
    }
    const complete = (): void => {
      isComplete = true
      if (!shared.isBusy) subscriber.complete()
    }
    subscriber.add(
      tables$.subscribe({ next, complete, error: (error: unknown) => subscriber.error(error) }),
    )
  }

  /** A newcomer compares by itself, until it and the shared comparison rest at the same table. */
  #catchUp(subscriber: Subscriber<Change>): void {
    let isComplete = false
    const onIdle = (): void => {
      if (isComplete) return subscriber.complete()
      if (this.#shared?.isBusy !== false || this.#shared.latest !== own?.latest) return
      own = undefined
      moves.unsubscribe()
    }
    let own: Comparison | undefined = new Comparison(subscriber, this.scheduler, onIdle, NO_ROWS)
    const follow = (): void => {
      const latest = this.#shared?.latest ?? this.rows.latest
      if (!isComplete && latest !== undefined) own?.advance(latest)
    }
    const moves = this.#moved$.subscribe(follow)
    subscriber.add(moves)
    const next = (change: Change): void => {
      if (own === undefined) subscriber.next(change)
    }
    const complete = (): void => {
      isComplete = true
      if (own?.isBusy !== true) subscriber.complete()
    }
    const error = (cause: unknown): void => subscriber.error(cause)
    subscriber.add(this.changes$.subscribe({ next, error, complete }))
    follow()
  }
}
