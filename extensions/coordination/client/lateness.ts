// A subscriber misses a firing while the cluster is silent, but not while it answers for other schedules.

import { filter, map, NEVER, take, timer, type Observable } from 'rxjs'
import { MAX_SKEW } from '../protocol.ts'
import { allows } from '../rules.ts'
import type { Link } from './link.ts'
import type { Timetable } from './timetable.ts'

/** A shorter silence may be an election, or a slow link. */
const MIN_SILENCE = 2000
/** Milliseconds between two looks at a firing that has no answer. */
const CHECK_INTERVAL = 250

/** When the cluster last answered a firing of any schedule. */
const answeredAt = new WeakMap<Link, number>()

export class Lateness {
  #lookedAt = 0
  #hasFired = false

  constructor(
    private readonly link: Link,
    private readonly timetable: Timetable,
    private readonly skipsOverlaps = false,
  ) {}

  /** A cluster may still have earlier rules. */
  get #applies(): boolean {
    return allows(this.link.rules, 'missedUntilStart')
  }

  onAnswer(): void {
    this.#hasFired = true
    answeredAt.set(this.link, this.link.scheduler.now())
  }

  /** The first firing from `next` on that has not been missed. */
  wantedFrom(next: number | undefined, now: number): number | undefined {
    // After a longer time, the process was suspended, or its clock has jumped.
    const wasAtWork = this.#applies && this.#hasFired && now - this.#lookedAt <= MAX_SKEW
    this.#hasFired = false
    this.#lookedAt = now
    if (wasAtWork) return next
    const { timetable } = this
    const wanted = timetable.wantedFrom(next, now)
    // The run of an older firing would make the latest one overlap.
    const keepsOne = this.#applies && this.skipsOverlaps && timetable.missed !== 'all'
    return keepsOne && wanted !== undefined ? timetable.latest(wanted, now) : wanted
  }

  /** Emits if a firing is missed while its command waits for the cluster. */
  whenMissed(due: number): Observable<undefined> {
    const { link, timetable } = this
    const silence = Math.max(MIN_SILENCE, timetable.missedAfter)
    const sentAt = link.scheduler.now()
    if (!this.#applies || timetable.missed === 'all') return NEVER
    return timer(MIN_SILENCE, CHECK_INTERVAL, link.scheduler).pipe(
      filter(() => link.scheduler.now() - Math.max(sentAt, answeredAt.get(link) ?? 0) >= silence),
      filter(() => timetable.wantedFrom(due, link.clock.now()) !== due),
      take(1),
      map(() => undefined),
    )
  }
}
