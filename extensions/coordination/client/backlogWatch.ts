import { catchError, EMPTY, filter, ignoreElements, tap, type Observable } from 'rxjs'
import type { Link } from './link.ts'

/** One slow run that delays the next is what `overlap: 'wait'` is for. So many waiting firings are a backlog. */
const MIN_WAITING = 3

/** Warns when the firings of a schedule pile up behind a run of this process. */
export class BacklogWatch {
  /** The wall time at which the running attempt began. */
  #startedAt = Infinity
  #lastDue = -Infinity
  #hasWarned = false

  constructor(
    private readonly link: Link,
    private readonly name: string,
    private readonly queue: string,
  ) {}

  onStart(): void {
    this.#startedAt = this.link.clock.now()
  }

  onEnd(): void {
    this.#startedAt = Infinity
  }

  /** Counts only if a run has lasted from one time to the next. Missed times are older than the runs that catch up on them. */
  afterFiring(due: number): Observable<never> {
    const isSlow = this.#startedAt <= this.#lastDue
    this.#lastDue = due
    if (!isSlow || this.#hasWarned) return EMPTY
    return this.link.query({ type: 'counts', name: this.queue }).pipe(
      filter(({ waiting }) => waiting >= MIN_WAITING),
      tap(({ waiting }) => this.#warn(waiting)),
      ignoreElements(),
      // The next firing asks again.
      catchError(() => EMPTY),
    )
  }

  #warn(waiting: number): void {
    this.#hasWarned = true
    this.link.warnOnce(
      'schedule-backlog',
      this.name,
      `${waiting} firings of the schedule ${JSON.stringify(this.name)} wait, because a run takes longer than the time between them. ` +
        "They will all run, one right after another. Pass { overlap: 'skip' } to run() to drop such firings, or { overlap: 'wait' } to keep them without this warning",
    )
  }
}
