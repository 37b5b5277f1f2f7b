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
  takeUntil,
  takeWhile,
  timer,
  type Observable,
  type Subscription,
} from 'rxjs'
import { termAt } from '../../lib/protocol/log.ts'
import type { Index, Millis, Term } from '../../lib/protocol/types.ts'
import type { Attempts } from '../machines/common/consumerPositions.ts'
import { isPromise } from '../machines/durable/tasks.ts'
import { askUntil } from '../comparison/calls.ts'
import { MAX_DEATHS, type Phase } from './life.ts'
import { proposeMark } from './positions.ts'
import type { Sequence } from './sequence.ts'
import { whileRunning, type Source } from './source.ts'
import { Suspicion, type Commit } from './suspicion.ts'

// A handler can end its process, and then that of each next leader. So the log counts the leaders that it never let go.

const REPEAT_MS = 250

/** An attempt that has not ended its process within this time counts as survived, if another consumer or leader waits. */
const PROOF_MS = 30_000

const deathsOf = ({ dispatcher }: Source, attempts: Attempts | undefined): number =>
  attempts?.terms.filter((term) => term < dispatcher.state.term).length ?? 0

/** The commit at which a consumer is paused. */
export function pausedAt(source: Source, name: string): Index | undefined {
  const attempts = source.driver.facts().consumers.attempts.get(name)
  return deathsOf(source, attempts) >= MAX_DEATHS ? attempts?.index : undefined
}

/** Writes down the attempts of one leader at suspect commits. */
export class AttemptLog {
  readonly #term: Term
  readonly suspicion: Suspicion
  #last: Index = 0
  #stopTask: Subscription | undefined
  /** What the handler has returned last. */
  inHand: unknown

  constructor(
    private readonly source: Source,
    private readonly name: string,
  ) {
    this.#term = source.dispatcher.state.term
    this.suspicion = new Suspicion(source, name, this.#term)
  }

  /** A commit stays suspect while the log has an attempt at it, also one of a former subscription. */
  isSuspect(commit: Commit): boolean {
    const { index } = commit
    const attempts = this.source.driver.facts().consumers.attempts.get(this.name)
    return index === this.#last || index === attempts?.index || this.suspicion.isSuspect(commit)
  }

  deathsAt(index: Index | undefined): number {
    const attempts = this.source.driver.facts().consumers.attempts.get(this.name)
    return attempts?.index === index ? deathsOf(this.source, attempts) : 0
  }

  /** A death does not tell which handler caused it. So after one, the watched attempts of a server run one at a time. */
  hasRival(index: Index): boolean {
    const { attemptQueue, settings } = this.source
    for (const [name, { hasDeaths, until }] of attemptQueue) {
      if (name === this.name) break
      if ((hasDeaths || this.deathsAt(index) > 0) && settings.scheduler.now() < until) return true
    }
    return false
  }

  /** Takes a place in the queue, and waits a moment. */
  *wait(index: Index): Sequence {
    const { heartbeat, scheduler } = this.source.settings
    this.#enqueue(index, Infinity)
    yield timer(heartbeat, scheduler)
  }

  /** Returns whether the attempt is committed. */
  *begin(index: Index): Sequence<boolean> {
    const { source, name } = this
    this.#last = index
    this.#enqueue(index, source.settings.scheduler.now() + PROOF_MS)
    this.#stopTask ??= source.handlers.add(
      Object.assign(() => this.#stopping$, { title: `the attempt of the consumer "${name}"` }),
    )
    try {
      for (const consumer of this.#formerRivals(index))
        yield proposeMark(source, { consumer, survived: [this.#term] })
      yield proposeMark(source, { consumer: name, begins: index })
      return true
    } catch {
      return false
    }
  }

  /** Gives up the place in the queue, unless the phase belongs to an attempt. */
  onPhase(phase: Phase): void {
    if (phase !== 'queued' && phase !== 'announcing' && phase !== 'handling')
      this.source.attemptQueue.delete(this.name)
  }

  #enqueue(index: Index, until: Millis): void {
    this.source.attemptQueue.set(this.name, { hasDeaths: this.deathsAt(index) > 0, until })
  }

  /** The consumers that this attempt had to wait for, and whose own is still open in the log. */
  #formerRivals(index: Index): string[] {
    const { source } = this
    const isRival = ([name, attempts]: [string, Attempts]): boolean =>
      name !== this.name &&
      attempts.terms.includes(this.#term) &&
      this.deathsAt(index) + deathsOf(source, attempts) > 0
    return [...source.driver.facts().consumers.attempts].filter(isRival).map(([name]) => name)
  }

  /** The attempt has failed, and this process lives. */
  *survive(): Sequence {
    const mark = { consumer: this.name, survived: [this.#term] }
    yield proposeMark(this.source, mark).pipe(catchError(() => EMPTY))
  }

  /** The work has ended. If this server leads no more, it tells the next leader that it lives, once its handler has ended or had its time. */
  close(): void {
    const { inHand, source } = this
    source.attemptQueue.delete(this.name)
    if (this.#last === 0) return
    const { role, term } = source.dispatcher.state
    // The consumer may work again in this term, and a mark on its way would hide a death there.
    if (role.type === 'leader' && term === this.#term && !source.handlers.isStopping)
      return this.#stopTask?.unsubscribe()
    const late$ = timer(PROOF_MS, source.settings.scheduler)
    const handled$ = isPromise(inHand) ? from(inHand).pipe(catchError(() => EMPTY)) : EMPTY
    concat(handled$.pipe(ignoreElements(), takeUntil(late$)), this.#reporting$)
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
    const { dispatcher, settings } = this.source
    const mark = { consumer: this.name, survived: [this.#term] }
    return askUntil(
      dispatcher,
      { type: 'markWanted', mark },
      () => !this.#isOpen,
      settings.scheduler,
    )
  }

  get #reporting$(): Observable<unknown> {
    const { dispatcher, settings } = this.source
    const mark = { consumer: this.name, survived: [this.#term] }
    const report = (): boolean => {
      const { log, appliedIndex } = dispatcher.state
      const isOpen = this.#isOpen
      // The attempt itself may still be on its way into the log.
      const isFinal = termAt(log, appliedIndex)! > this.#term || appliedIndex === log.lastIndex
      if (isOpen) dispatcher.request({ type: 'markWanted', mark })
      return isOpen || !isFinal
    }
    return interval(REPEAT_MS, settings.scheduler).pipe(startWith(0), takeWhile(report))
  }
}
