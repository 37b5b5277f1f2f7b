import {
  catchError,
  finalize,
  noop,
  Observable,
  Subject,
  take,
  throwError,
  timeout,
  timer,
} from 'rxjs'
import { Timeout } from '../../lib/protocol/errors.ts'
import { encodeMark, type Mark } from '../../lib/protocol/entries/marks.ts'
import type { Index } from '../../lib/protocol/types.ts'
import { sequence, type Sequence } from './sequence.ts'
import type { Source } from './source.ts'

/** Puts a mark into the log, at the leader. Emits once it is applied. */
export const proposeMark = <C>({ dispatcher, settings }: Source<C>, mark: Mark): Observable<void> =>
  new Observable<void>((subscriber) =>
    dispatcher.proposals.note(encodeMark(mark), {
      applied: () => subscriber.next(),
      failed: (error) => subscriber.error(error),
    }),
  ).pipe(
    take(1),
    timeout({
      first: settings.proposeTimeout,
      scheduler: settings.scheduler,
      with: () => throwError(() => new Timeout(settings.proposeTimeout, 'unknown')),
    }),
  )

/** The position of a consumer that runs on this server. The one in the log follows it, one entry at a time. */
export class ConsumerPosition<C> {
  readonly #moved$ = new Subject<void>()
  /** Nothing is stored before the first move. */
  private handled: Index = -1

  constructor(
    private readonly source: Source<C>,
    private readonly name: string,
    private readonly start: Index,
  ) {}

  /** The position in the log can be ahead, by entries without commands. */
  get index(): Index {
    return Math.max(this.start, this.handled, this.#stored)
  }

  /** Whether the log has no position, and none is on its way there. */
  get isNew(): boolean {
    return Math.max(this.handled, this.#stored) < 0
  }

  get #stored(): Index {
    return this.source.driver.facts().consumers.positions.get(this.name) ?? -1
  }

  moveTo(index: Index): void {
    this.handled = index
    this.#moved$.next()
  }

  /** Stores the position for as long as it is subscribed, and once more at the end. */
  get storing$(): Observable<never> {
    return sequence<never>(() => this.#store()).pipe(finalize(() => this.#storeLast()))
  }

  *#store(): Sequence {
    const { source, name } = this
    for (;;) {
      if (this.handled <= this.#stored) yield this.#moved$.pipe(take(1))
      else {
        source.handlers.storing.add(name)
        yield this.#tryToStore()
        source.handlers.storing.delete(name)
      }
    }
  }

  /** Waits until the position is stored. To wait for the entry in flight first would double the round trips. */
  *storeNow(): Sequence {
    while (this.handled > this.#stored) yield this.#tryToStore()
  }

  #tryToStore(): Observable<unknown> {
    const { heartbeat, scheduler } = this.source.settings
    return proposeMark(this.source, { consumer: this.name, index: this.handled }).pipe(
      catchError(() => timer(heartbeat, scheduler)),
    )
  }

  /** If this fails, the next consumer repeats some commits. */
  #storeLast(): void {
    const { dispatcher, handlers } = this.source
    handlers.storing.delete(this.name)
    if (this.handled <= this.#stored || dispatcher.state.role.type !== 'leader') return
    dispatcher.proposals.note(encodeMark({ consumer: this.name, index: this.handled }), {
      applied: noop,
      failed: noop,
    })
  }
}
