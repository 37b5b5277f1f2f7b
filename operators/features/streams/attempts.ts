import {
  catchError,
  concat,
  EMPTY,
  finalize,
  from,
  ignoreElements,
  interval,
  noop,
  startWith,
  takeWhile,
  type Observable,
  type Subscription,
} from 'rxjs'
import { termAt } from '../../../lib/log.ts'
import type { Index, Term } from '../../../lib/types.ts'
import { isPromise } from '../../machines/durable/tasks.ts'
import { askUntil } from '../comparison/calls.ts'
import { proposeMark } from './positions.ts'
import type { Sequence } from './sequence.ts'
import { whileRunning, type Source } from './source.ts'

// A handler can end its process, and then that of each next leader. So the log counts the leaders that it never let go.

/** After so many of them the consumer pauses. */
const MAX_DEATHS = 3

/** A commit that has waited through so many elections is suspect. Others cost no entry. */
const SUSPECT_TERMS = 2

/** A leader watches its first commits only: those after the stored position hide the one that kills. */
const MAX_WATCHED = 1024

const REPEAT_MS = 250

/** The commit at which a consumer is paused. */
export function pausedAt({ core, driver }: Source, name: string): Index | undefined {
  const attempts = driver.facts().consumers.attempts.get(name)
  const deaths = attempts?.terms.filter((term) => term < core.state.term).length ?? 0
  return deaths >= MAX_DEATHS ? attempts?.index : undefined
}

/** Writes down the attempts of one leader at suspect commits. */
export class AttemptLog {
  readonly #term: Term
  #watched = 0
  #last: Index = 0
  #stopTask: Subscription | undefined
  /** What the handler has returned last. */
  inHand: unknown

  constructor(
    private readonly source: Source,
    private readonly name: string,
  ) {
    this.#term = source.core.state.term
  }

  isSuspect({ index, term }: { readonly index: Index; readonly term: Term }): boolean {
    if (index === this.#last) return true
    return this.#term - term >= SUSPECT_TERMS && this.#watched < MAX_WATCHED
  }

  /** Returns once the attempt is committed, or throws. */
  *begin(index: Index): Sequence {
    if (index !== this.#last) this.#watched++
    this.#last = index
    this.#stopTask ??= this.source.handlers.add(() => this.#stopping$)
    yield proposeMark(this.source, { consumer: this.name, begins: index })
  }

  /** The attempt has failed, and this process lives. */
  *survive(): Sequence {
    const mark = { consumer: this.name, survived: [this.#term] }
    yield proposeMark(this.source, mark).pipe(catchError(() => EMPTY))
  }

  /** This server leads no more. Once its handler has ended, it tells the next leader that it lives. */
  close(): void {
    if (this.#watched === 0) return
    const { inHand, source } = this
    const handled$ = isPromise(inHand) ? from(inHand).pipe(catchError(() => EMPTY)) : EMPTY
    concat(handled$.pipe(ignoreElements()), this.#reporting$)
      .pipe(
        whileRunning(source),
        finalize(() => this.#stopTask?.unsubscribe()),
      )
      .subscribe({ error: noop })
  }

  get #isOpen(): boolean {
    const { attempts } = this.source.driver.facts().consumers
    return attempts.get(this.name)?.terms.includes(this.#term) === true
  }

  /** An orderly stop is no death, however long the handler takes. */
  get #stopping$(): Observable<unknown> {
    const { core, settings } = this.source
    const mark = { consumer: this.name, survived: [this.#term] }
    return askUntil(core, { type: 'markWanted', mark }, () => !this.#isOpen, settings.scheduler)
  }

  get #reporting$(): Observable<unknown> {
    const { core, settings } = this.source
    const mark = { consumer: this.name, survived: [this.#term] }
    const report = (): boolean => {
      const { log, appliedIndex } = core.state
      const isOpen = this.#isOpen
      // The attempt itself may still be on its way into the log.
      const isFinal = termAt(log, appliedIndex)! > this.#term || appliedIndex === log.lastIndex
      if (isOpen) core.request({ type: 'markWanted', mark })
      return isOpen || !isFinal
    }
    return interval(REPEAT_MS, settings.scheduler).pipe(startWith(0), takeWhile(report))
  }
}
