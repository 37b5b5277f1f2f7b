import { map, merge, Observable, share, Subject, type Subscription } from 'rxjs'
import { NotConnected } from '../../lib/protocol/errors.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Notice, NoticeLevel } from '../../lib/protocol/storage.ts'
import { printable } from '../../lib/support/printable.ts'
import { levelOf, ruleOf } from './codes.ts'
import {
  engineNotice,
  watchSteps,
  type StepWatch,
  type WatchedStep,
  type WatchOptions,
} from './watchSteps.ts'

/** A node that is used but not started after this time was probably forgotten. */
const START_REMINDER_MS = 1_000

/** Among the settings of a part that reports. */
export interface Reporting {
  readonly notices: Pick<Notices, 'report' | 'isObserved'>
}

/**
 * The one route of a node's notices, to the option `log` and to `trace$`. It runs beside the loop, because a node
 * that hangs or fails makes no further step.
 */
export class Notices {
  readonly #reported$ = new Subject<Notice>()
  /** Exists while the notices have a subscriber, and the node has not stopped. */
  #watch: StepWatch | undefined
  #isStopped = false
  #state: State | undefined
  #reminder: Subscription | undefined
  /** Hot. It never ends: a node that has stopped can still be misused. */
  readonly notice$: Observable<Notice>

  constructor(private readonly options: WatchOptions & { readonly id: string }) {
    const watched$ = new Observable<Notice>((subscriber) => {
      if (this.#isStopped) return subscriber.complete()
      const watch = (this.#watch = watchSteps(options, subscriber))
      subscriber.add(() => (this.#watch = undefined))
      // The first subscriber may come when the node already hangs.
      if (this.#state !== undefined) watch.onStep(this.#standstill(this.#state))
    })
    this.notice$ = merge(this.#reported$, watched$).pipe(map(completed), share())
  }

  /** Checks that cost time run only while this is true. */
  get isObserved(): boolean {
    return this.#reported$.observed
  }

  report(code: string, message: string, cause?: unknown, level?: NoticeLevel): void {
    this.#reported$.next({ ...engineNotice(code, message, cause), ...(level && { level }) })
  }

  /** A caller uses a node that is not started. */
  onCallBeforeStart(): void {
    if (!this.isObserved) return
    const { id, scheduler } = this.options
    const remind = (): void => this.report('not-connected', new NotConnected(id).message)
    this.#reminder ??= scheduler.schedule(remind, START_REMINDER_MS)
  }

  onStart(state: State): void {
    this.#reminder?.unsubscribe()
    this.onStep(this.#standstill(state))
  }

  onStep(step: WatchedStep): void {
    this.#state = step.state
    this.#watch?.onStep(step)
  }

  stop(): void {
    this.#isStopped = true
    this.#watch?.onEnd()
  }

  #standstill(state: State): WatchedStep {
    return { state, at: this.options.scheduler.now(), events: [], applied: [] }
  }
}

/** Adds the level and the summary. A message may quote a user or a stranger, who must not start lines in a log. */
function completed(notice: Notice): Notice {
  const { summary = ruleOf(notice).summary } = notice
  return {
    ...notice,
    level: levelOf(notice),
    message: printable(notice.message),
    ...(summary !== undefined && { summary: printable(summary) }),
  }
}
