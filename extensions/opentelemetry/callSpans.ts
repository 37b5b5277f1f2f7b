import { context, trace, type Tracer } from '@opentelemetry/api'
import type { SchedulerLike, Observable, Subscription } from 'rxjs'
import type { Step } from 'rxraft'
import type { Phases } from './phases.ts'
import { markFailed } from './spans.ts'

/** A call with a span. */
export interface Call<P> {
  readonly phases: P
  /** Only the first call counts. */
  end(failure?: { readonly error: unknown }): void
}

/** Makes the spans of one node. It follows the steps only while a sampled call is open. */
export class CallSpans {
  readonly #open = new Set<Phases>()
  #steps: Subscription | undefined

  constructor(
    private readonly tracer: Tracer,
    private readonly server: string,
    private readonly clock: Pick<SchedulerLike, 'now'>,
    /** A node in a thread shows no steps, so its spans have no phases. */
    private readonly steps$: Observable<Step> | undefined,
  ) {}

  /** Returns `undefined` if the SDK does not record this span. */
  start<P extends Phases>(name: string, phasesFrom: (start: number) => P): Call<P> | undefined {
    const startTime = Date.now()
    const attributes = { 'rxraft.server': this.server }
    const span = this.tracer.startSpan(`rxraft.${name}`, { startTime, attributes })
    if (!span.isRecording()) return undefined
    const parent = trace.setSpan(context.active(), span)
    const start = this.clock.now()
    const phases = phasesFrom(start)
    this.#follow(phases)

    const report = (end: number, failure: Parameters<Call<P>['end']>[0]): void => {
      if (!this.#open.delete(phases)) return
      if (this.#open.size === 0) this.#steps?.unsubscribe()
      const timeOf = (at: number): number => startTime + Math.max(0, Math.min(at, end) - start)
      for (const [phase, from, to] of this.steps$ ? phases.list(end) : []) {
        if (from === undefined) continue
        const attributes = to === undefined ? { 'rxraft.unfinished': true } : {}
        this.tracer
          .startSpan(`rxraft.${phase}`, { startTime: timeOf(from), attributes }, parent)
          .end(timeOf(Math.max(from, to ?? end)))
      }
      if (failure !== undefined) markFailed(span, failure.error)
      span.setAttributes(phases.attributes).end(timeOf(end))
    }
    return {
      phases,
      end: (failure) => {
        const end = this.clock.now()
        // A query gets its result before the step that confirms it reaches `steps$`.
        queueMicrotask(() => report(end, failure))
      },
    }
  }

  #follow(phases: Phases): void {
    if (this.#open.add(phases).size > 1) return
    this.#steps = this.steps$?.subscribe({
      next: (step) => this.#open.forEach((open) => open.onStep(step)),
      // The calls fail with the node.
      error: () => undefined,
    })
  }
}
