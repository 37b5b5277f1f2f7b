import {
  BehaviorSubject,
  combineLatest,
  concatMap,
  EMPTY,
  filter,
  first,
  ignoreElements,
  map,
  merge,
  NEVER,
  of,
  repeat,
  retry,
  startWith,
  switchMap,
  take,
  takeUntil,
  tap,
  timer,
  type Observable,
} from 'rxjs'
import { createAlarms } from '../client/alarms.ts'
import type { CheckedClock } from '../client/clock.ts'
import {
  NO_NEXT,
  PART,
  type Advance,
  type DueSchedule,
  type QueryResult,
  type ResultOf,
} from '../protocol.ts'
import { advanceOf, keepsOneJob, rewind } from './advances.ts'
import { Downtime } from './downtime.ts'
import { ignoreError, readLocal, submitTo, type CoordinationNode } from './node.ts'
import { fullness } from './surplus.ts'

/** A follower acts only if the leader is this many ms late, as when the leader does not coordinate, or lacks a zone. */
const STANDBY_DELAY = 500
/** Milliseconds before another attempt, after an error. */
const RETRY_DELAY = 250
/** Milliseconds between two looks at the schedules that this server has passed. */
const PASSED_DELAY = 5000
/** Time zones are slow, so a plan ends after this many ms, and heartbeats get their turn. */
const MAX_PLANNING = 10
/** Each customer's schedule may have the same problem. */
const MAX_WARNINGS = 100

interface Passed {
  readonly from: readonly number[]
  readonly until: number
}

const NONE_PASSED: Passed = { from: [], until: -Infinity }

interface Plan {
  readonly advances: readonly Advance[]
  /** When to look again if there is nothing to advance. */
  readonly wakeAt: number
}

/** Waits for the first stored schedule, by the wall clock of most servers, and proposes the firings that are due. */
export class ScheduleDriver {
  readonly #clock: CheckedClock
  readonly #alarm: (time: number) => Observable<never>
  /** Whether a schedule has changed since the latest plan began. */
  readonly #isStale$ = new BehaviorSubject(false)
  readonly #changed$ = this.#isStale$.pipe(filter(Boolean))
  readonly #warnings = new Set<string>()
  readonly #downtime = new Downtime()
  /** When this server last found the cluster full. */
  #fullAt = 0
  /** Plans begin behind the schedules that this server has passed, until a time of its scheduler. */
  #passed = NONE_PASSED
  /** This follower fires in place of the leader. It waits no more, or a fast schedule would lose firings each time. */
  #hasSteppedIn = false

  constructor(
    private readonly node: CoordinationNode,
    clock: CheckedClock,
  ) {
    this.#alarm = createAlarms(node)
    this.#clock = clock
  }

  /** A schedule that was set may come before those that were passed. */
  onSet(): void {
    this.#passed = NONE_PASSED
    this.#isStale$.next(true)
  }

  /** Of several servers that fire, the leader goes on, or else the follower with the lowest id. */
  onAdvance(follower: string | undefined): void {
    if (follower === undefined || follower < this.node.id) this.#hasSteppedIn = false
    this.#isStale$.next(true)
  }

  /** Emits once the cluster has a stored schedule. Cold. */
  firstUse(): Observable<unknown> {
    const stored$ = readLocal(this.node, 'hasSchedules').pipe(filter(Boolean))
    return merge(stored$, this.#changed$).pipe(take(1))
  }

  /** Begins anew with each leader and each restored snapshot. Cold. */
  run(): Observable<unknown> {
    const { node } = this
    const used$ = this.firstUse()
    return combineLatest([node.leader$, ignoreError(node.restored$).pipe(startWith(0))]).pipe(
      tap(() => this.#onDown()),
      switchMap(([leader]) =>
        leader === undefined
          ? EMPTY
          : used$.pipe(concatMap(() => this.#drive(leader.id === node.id))),
      ),
    )
  }

  #onDown(): void {
    this.#passed = NONE_PASSED
    this.#downtime.begin(this.#clock.now())
  }

  #drive(isLeader: boolean): Observable<never> {
    const { scheduler } = this.node
    this.#hasSteppedIn = false
    let awaited: Advance | undefined
    const follow = ({ advances, wakeAt }: Plan): Observable<unknown> => {
      const [head] = advances
      const isLeft = head?.[0] === awaited?.[0] && head?.[1] === awaited?.[1]
      this.#hasSteppedIn ||= head !== undefined && isLeft
      awaited = head
      if (head === undefined) return this.#sleep(wakeAt)
      const step$ =
        isLeader || this.#hasSteppedIn
          ? this.#propose(advances, isLeader)
          : timer(STANDBY_DELAY, scheduler)
      return step$.pipe(tap(() => this.#downtime.end()))
    }
    return this.#plan().pipe(
      concatMap(follow),
      repeat(),
      tap({ error: () => this.#onDown() }),
      retry({ delay: () => timer(RETRY_DELAY, scheduler) }),
      ignoreElements(),
    )
  }

  #sleep(until: number): Observable<never> {
    this.#downtime.end()
    // A process that wakes up late was down meanwhile.
    this.#downtime.begin(Math.max(until, this.#clock.now()))
    const alarm$ = until === NO_NEXT ? NEVER : this.#alarm(until + this.#clock.error)
    return alarm$.pipe(takeUntil(this.#changed$))
  }

  /** Reads on behind the schedules that this server must pass, so that they block no other. */
  #plan(behind?: Passed): Observable<Plan> {
    return this.#read(behind).pipe(
      concatMap(({ now, isFull, passed, ahead, due, wakeAt, rules }) => {
        const advances = ahead.map((schedule) => rewind(schedule, now))
        const deadline = this.node.scheduler.now() + MAX_PLANNING
        let last: DueSchedule | undefined
        for (last of due) {
          // Only the jobs of the other schedules can pile up.
          if (last.mustWait !== true && (!isFull || keepsOneJob(last.timing, rules)))
            advances.push(...this.#advance(last, now, rules))
          if (this.node.scheduler.now() > deadline) break
        }
        const monotonic = this.node.scheduler.now()
        if (advances.length === 0 && last !== undefined) {
          const until = passed === NONE_PASSED ? monotonic + PASSED_DELAY : passed.until
          return this.#plan({ from: [last.next, last.number + 1], until })
        }
        this.#passed = this.#isStale$.value || ahead.length > 0 ? NONE_PASSED : passed
        const retryAt = passed === NONE_PASSED ? NO_NEXT : now + Math.ceil(passed.until - monotonic)
        return of({ advances, wakeAt: Math.min(wakeAt, retryAt) })
      }),
    )
  }

  #read(behind?: Passed) {
    const { node } = this
    return timer(0, node.scheduler).pipe(
      concatMap(() => this.#clock.checked()),
      concatMap(() => fullness(node).pipe(first(null, false))),
      concatMap((isFull) => {
        if (behind === undefined) this.#isStale$.next(false)
        const passed =
          behind ?? (node.scheduler.now() < this.#passed.until ? this.#passed : NONE_PASSED)
        const now = Math.floor(this.#clock.now())
        this.#downtime.onLook(now)
        this.#fullAt = isFull ? now : Math.min(now, this.#fullAt)
        return node
          .query([PART, { type: 'dueSchedules', now, from: passed.from }], {
            consistency: 'stale',
            timeout: Infinity,
          })
          .pipe(
            map((found) => ({ ...(found as QueryResult<'dueSchedules'>), now, isFull, passed })),
          )
      }),
    )
  }

  #advance(schedule: DueSchedule, now: number, rules: number): Advance[] {
    const { timing } = schedule
    const passedAt = keepsOneJob(timing, rules) ? 0 : this.#fullAt
    const backAt = Math.max(passedAt, this.#downtime.endOfLatest(timing.missedAfter))
    try {
      return [advanceOf(schedule, now, backAt, rules)]
    } catch (error) {
      this.#warn('schedule-unreadable', unreadable(schedule, error as Error))
      return []
    }
  }

  #propose(advances: readonly Advance[], isLeader: boolean): Observable<unknown> {
    return submitTo(this.node, {
      type: 'advanceSchedules',
      at: Math.floor(this.#clock.now()),
      advances,
      ...(!isLeader && { follower: this.node.id }),
    }).pipe(
      map(({ value }) => value as ResultOf<'advanceSchedules'>),
      tap((schedule) => schedule && this.#warn('schedule-ahead', usedUp(schedule))),
    )
  }

  #warn(code: string, message: string): void {
    if (this.#warnings.has(message) || this.#warnings.size >= MAX_WARNINGS) return
    this.#warnings.add(message)
    this.node.tools.report(code, message)
  }
}

type Named = NonNullable<ResultOf<'advanceSchedules'>>

const titleOf = ({ queue, name }: Named): string =>
  `the schedule ${JSON.stringify(name)} of the queue ${JSON.stringify(queue)}`

const unreadable = (schedule: Named, { message }: Error): string =>
  `this server cannot fire ${titleOf(schedule)}, because ${message}. ` +
  'Upgrade Node.js on this server, or call setSchedule with a timing that it knows'

const usedUp = (schedule: Named): string =>
  `${titleOf(schedule)} adds no job for the times up to ${new Date(schedule.firedUpTo).toISOString()} that a wrong wall clock has fired early. ` +
  'To fire them again, call deleteSchedule, then setSchedule'
