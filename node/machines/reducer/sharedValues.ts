// Rows can share a value for free, but a snapshot copies it. No measure of the running heap shows that, and tiny commands
// put off the next snapshot. So the server looks at samples of its state, and confirms a suspicion by a walk over all of it.
import {
  catchError,
  defer,
  EMPTY,
  finalize,
  Subscription,
  takeUntil,
  tap,
  type MonoTypeOperatorFunction,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { AppliedEvent, Event } from '../../../lib/protocol/events.ts'
import { inSlices } from '../../../lib/support/inSlices.ts'
import { heapBytes } from '../../../lib/support/memory.ts'
import { printable } from '../../../lib/support/printable.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { Application } from './application.ts'
import { restoredSizeOf, type RestoredSize } from './restoredSize.ts'

/** The rest of the heap is the time to act, and the room for the application. */
const WARNING_SHARE = 0.6
/** A restored state may be this much larger than the running one. */
const TOLERANCE = 1.25

/** About what a visit costs. A measured time would count pauses of the process too. */
const VISIT_MS = 0.001
/** Samples cost at most one part in this many of the time in `apply`, and one in `IDLE_REST` of all time. */
const [BUSY_REST, IDLE_REST] = [100, 2000]
/** What even the sample of a tiny state costs, because its code runs too seldom to be optimized. */
const LEAST_MS = 0.5
/** The rest after a walk without a result. */
const RETRY_MS = 60_000

/** Bytes of this thread's heap. */
export interface Heap {
  readonly limit: () => number
  /** With garbage. */
  readonly used: () => number
}

let limit: number | undefined

const OWN_HEAP: Heap = {
  limit: () => (limit ??= heapBytes()),
  used: () => process.memoryUsage().heapUsed,
}

interface Settings extends Reporting {
  readonly scheduler: SchedulerLike
  /** The state has made room for another, so no walk may keep it alive. */
  readonly dropped$: Observable<unknown>
}

type Source = Pick<Application<never, unknown>, 'view' | 'current'>

/** Passes the events of `apply`, and warns if the copies in a snapshot come near the size of the heap. */
export const warnOfSharedValues =
  (application: Source, settings: Settings, heap = OWN_HEAP): MonoTypeOperatorFunction<Event> =>
  (events) =>
    defer(() => {
      if (heap.limit() === Infinity) return events
      const watch = new Watch(application, settings, heap)
      return events.pipe(
        tap((event) => event.type === 'applied' && watch.onApplied(event)),
        finalize(() => watch.walk.unsubscribe()),
      )
    })

const bytesOf = ({ restored, repeated }: RestoredSize): number => Math.max(restored, repeated)

class Watch {
  walk = Subscription.EMPTY
  /** Of the events since the start. */
  #count = 0
  /** A sample is due when any of these is reached. */
  #next = { count: 0, busyMs: 0, at: 0 }
  /** The next walk waits for a larger estimate, or for this time. */
  #walked = { bytes: 0, until: 0 }

  constructor(
    private readonly application: Source,
    private readonly settings: Settings,
    private readonly heap: Heap,
  ) {}

  onApplied({ at, took = 0 }: AppliedEvent): void {
    const next = this.#next
    next.busyMs -= took
    const isDue = ++this.#count >= next.count || next.busyMs <= 0 || at >= next.at
    if (!isDue || !this.walk.closed) return
    const sample = this.#sample()
    const ms = LEAST_MS + VISIT_MS * (sample?.visits ?? 0)
    this.#next = { count: 1.25 * this.#count, busyMs: BUSY_REST * ms, at: at + IDLE_REST * ms }
    if (sample === undefined || (bytesOf(sample) < this.#walked.bytes && at < this.#walked.until))
      return
    if (this.#isTooLarge(sample)) this.#confirm(bytesOf(sample))
  }

  #steps(isSample: boolean) {
    return restoredSizeOf(this.application.current, this.application.view.state, isSample)
  }

  #sample(): RestoredSize | undefined {
    try {
      const steps = this.#steps(true)
      for (;;) {
        const step = steps.next()
        if (step.done === true) return step.value
      }
    } catch {
      // A proxy in the state has thrown, and this check must not stop the node.
      return undefined
    }
  }

  /** A state that is as large while it runs is a matter for the warnings about memory. */
  #isTooLarge(size: RestoredSize): boolean {
    const [bytes, limit] = [bytesOf(size), this.heap.limit()]
    if (bytes <= WARNING_SHARE * limit) return false
    return bytes > (bytes > limit ? 1 : TOLERANCE) * this.heap.used()
  }

  #confirm(estimate: number): void {
    const { scheduler, notices, dropped$ } = this.settings
    this.#walked = { bytes: 1.1 * estimate, until: scheduler.now() + RETRY_MS }
    this.walk = inSlices(() => this.#steps(false), scheduler)
      .pipe(
        catchError(() => EMPTY),
        takeUntil(dropped$),
      )
      .subscribe((size) => {
        this.#walked.until = scheduler.now() + IDLE_REST * VISIT_MS * size.visits
        if (!this.#isTooLarge(size)) return
        this.#walked = { bytes: 2 * estimate, until: Infinity }
        notices.report('shared-values', warningOf(size, this.heap.limit()))
      })
  }
}

const inMB = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`

function warningOf({ restored, repeated, where }: RestoredSize, limit: number): string {
  const texts =
    repeated > restored ? `each snapshot writes ${inMB(repeated)} of repeated text, and ` : ''
  return (
    `a snapshot copies values that rows share, most of them in ${printable(where)}: ${texts}a restart needs at least ` +
    `${inMB(restored)} for the state, with a heap of ${inMB(limit)}. Keep each shared value once, and only its key in the rows`
  )
}
