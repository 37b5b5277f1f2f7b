import { defer, filter, Observable, of, Subject, take } from 'rxjs'
import type { Index, Millis } from '../../lib/protocol/types.ts'
import type { MemoryUsage } from '../../lib/types/toolTypes.ts'
import { FULL, HIGH, LAST, type Gauge, type Level, type Sizes, type Usage } from './gauge.ts'
import { BELOW, markAfter, MOSTLY, RELEASE, UNKNOWN } from './mark.ts'

/** Memory that still climbs here has no time to show that it is only a peak. */
const CRITICAL: Level = { heap: 0.94, container: 0.94 }

/** Where a server is full that no refusal could help. */
const UTMOST: Level = { heap: LAST, container: LAST }
/** To refuse data that takes less than this share of the heap saves too little. */
const WORTH_REFUSING = 0.07

/** Bytes a millisecond: more than commands can add. */
const MAX_GROWTH = 200_000

/** What the watch asks its server. */
export interface Watched {
  /** `undefined` while the server restores its state or replays its log, when a collection could only harm. */
  applied(): Index | undefined
  /** The bytes of the state, the log and the sessions, once they are counted. */
  held(): number | undefined
  /** The store has none. */
  readonly hasApplication: boolean
  /** The memory that a snapshot needs beside the state. */
  reserve(of: keyof Sizes): number
  /** The share by which `reserve` may have grown since its count, now that the heap has this size. */
  growth(heap: number): number
  /** Whether the gate could refuse the kind of data of which the state has these bytes. */
  canRefuse(bytes: number): boolean
}

export interface Reading extends MemoryUsage {
  /** Bytes that can be added before `limit`, by heap and container. Negative beyond it. */
  readonly room: number
  /** The last entry that `room` is known to include. */
  readonly applied: Index
  /** The most that an entry has added to the heap, on average since the last collection but one. */
  readonly perEntry: number
  /** What `limit` leaves for a snapshot. */
  readonly reserve: number
  /** What the next count may add to `reserve`. It lowers `room`, but proves no server full. */
  readonly uncounted: number
  readonly heap: number
  /** The bytes that the cluster's data and the application's take together, up to `limit`. */
  readonly ofProgram: number
  /** The memory is high, and the cluster's data takes little of it. */
  readonly isOwn: boolean
}

interface Collected {
  readonly heap: number
  readonly applied: Index
}

/** Measures a server's memory. Garbage counts until that could make a difference: then the watch has it collected. */
export class MemoryWatch {
  readonly #readings$ = new Subject<Reading>()
  readonly #collected$ = new Subject<Reading>()
  #latest: Reading
  /** Where this server is full. */
  #level = FULL
  #high = UNKNOWN
  #full = UNKNOWN
  /** The heap after the last collection, or else at the start. */
  #alive: Collected
  /** The heap before the entries whose cost is `#perEntry`. */
  #before: Collected
  #perEntry = 0
  /** When each kind of collection may begin again. `Infinity` while one is under way. */
  readonly #due = { eager: 0, lazy: 0 }

  constructor(
    private readonly gauge: Gauge,
    private readonly server: Watched,
  ) {
    const usage = gauge.read()
    this.#alive = this.#before = { heap: usage.heap, applied: 0 }
    this.#latest = this.#reading(usage, 0)
  }

  get latest(): Reading {
    return this.#latest
  }

  /** Measures while it is subscribed to: once a second, and more often near the limit. */
  readonly reading$ = new Observable<Reading>((subscriber) => {
    let timer: NodeJS.Timeout
    const look = (): void => {
      const { room, isFull } = this.look()
      if (subscriber.closed) return
      timer = setTimeout(look, isFull ? 200 : Math.min(1000, Math.max(20, room / MAX_GROWTH)))
      timer.unref?.()
    }
    this.#readings$.subscribe(subscriber)
    timer = setTimeout(look, 0)
    return () => clearTimeout(timer)
  })

  /**
   * Emits at once if `bytes` more would fit beside the garbage, and otherwise after the next collection. While the memory
   * climbs beyond the limit, it waits until the server is full or the peak is over, because commands may be the cause.
   */
  measure(bytes: number): Observable<Reading> {
    return defer(() => {
      const reading = this.look()
      const applied = this.server.applied()
      if (reading.room >= bytes || applied === undefined) return of(reading)
      if (now() >= this.#due.eager) this.#collect('eager', applied)
      return this.#collected$.pipe(
        filter(() => this.#full.isClimbing !== true),
        take(1),
      )
    })
  }

  /** Only a count of the state tells whose memory it is. */
  withOwner(reading: Omit<Reading, 'isOwn'>): Reading {
    const { server } = this
    const mayBe = reading.isHigh && server.hasApplication
    return { ...reading, isOwn: mayBe && (server.held() ?? Infinity) < MOSTLY * reading.ofProgram }
  }

  /** Measures at once, with the garbage. */
  look(): Reading {
    const usage = this.gauge.read()
    const applied = this.server.applied()
    if (applied === undefined) return this.#emit(usage, this.#latest.applied)
    this.gauge.closeGaps()
    this.#perEntry = Math.min(this.#perEntry, this.#addedPerEntry(usage, applied))
    const isApplying = applied !== this.#alive.applied
    if (isApplying) this.#chooseLevel({ ...usage, heap: usage.heap + usage.young })
    // Young objects can be new data. Where none can be refused, they are no reason for a collection.
    const young = isApplying && this.#level === FULL ? usage.young : 0
    const sizes = { ...usage, heap: usage.heap + young }
    const [ofHigh, ofFull] = [this.#shareOf(HIGH, sizes), this.#shareOf(this.#level, sizes)]
    // What is alive is no more than this, so a low figure needs no collection.
    if (ofHigh < RELEASE) this.#high = BELOW
    if (ofFull < RELEASE) this.#full = BELOW
    const isOver = ofFull >= 1 || this.#full.isPassed
    const isWanted = isOver || this.#collected$.observed
    const when = isWanted ? 'eager' : ofHigh >= 1 || this.#high.isPassed ? 'lazy' : undefined
    if (when !== undefined && now() >= this.#due[when]) this.#collect(when, applied)
    return this.#emit(usage, isOver ? this.#latest.applied : applied, young)
  }

  #collect(when: 'eager' | 'lazy', applied: Index): void {
    const start = now()
    this.#due[when] = Infinity
    const end = (): void => {
      if (!this.#readings$.observed) return
      const usage = this.gauge.read()
      this.#judge(usage, this.server.applied() ?? applied)
      this.#due[when] = now() + this.#restAfter(when, now() - start)
      const reading = this.#emit(usage, this.#alive.applied)
      if (when === 'eager') this.#collected$.next(reading)
    }
    this.gauge.collect(when).then(end, end)
  }

  #judge(usage: Usage, applied: Index): void {
    if (applied > this.#alive.applied) this.#before = this.#alive
    this.#perEntry = this.#addedPerEntry(usage, applied)
    this.#alive = { heap: usage.heap, applied }
    this.#chooseLevel(usage)
    const { size, kind } = this.#reading(usage, applied)
    const held = (this.server.held() ?? 0) / size
    const alive = (level: Level) => ({
      share: this.#shareOf(level, usage),
      held: held / level[kind],
      isCritical: this.#shareOf(CRITICAL, usage) >= 1,
      at: now(),
    })
    this.#high = markAfter(this.#high, alive(HIGH))
    this.#full = markAfter(this.#full, alive(this.#level))
  }

  /** The application's own objects count too, so the figure must fall when they go, or as more entries come. */
  #addedPerEntry({ heap }: Sizes, applied: Index): number {
    const entries = applied - this.#before.applied
    return entries > 0 ? Math.max(0, heap - this.#before.heap) / entries : 0
  }

  /** A refusal that cannot help would only end a program that can run. */
  #chooseLevel(sizes: Sizes): void {
    if (this.#full.isPassed || this.#shareOf(HIGH, sizes) < 1) return
    this.#level = this.server.canRefuse(WORTH_REFUSING * this.gauge.limits.heap) ? FULL : UTMOST
  }

  /** V8 ends a process that spends most of its time on collections. */
  #restAfter(when: 'eager' | 'lazy', took: Millis): Millis {
    if (when === 'lazy') return this.#high.isPassed ? 60_000 : 0
    return this.#full.isPassed ? Math.max(1000, 4 * took) : Math.max(100, 3 * took)
  }

  /** From 1 on, the heap or the container is above the level. */
  #shareOf(level: Level, sizes: Sizes): number {
    return Math.max(this.#shareIn('heap', level, sizes), this.#shareIn('container', level, sizes))
  }

  #shareIn(of: keyof Sizes, level: Level, sizes: Sizes): number {
    return (sizes[of] + this.server.reserve(of)) / (level[of] * this.gauge.limits[of])
  }

  #emit(sizes: Usage, applied: Index, young = 0): Reading {
    const reading = (this.#latest = this.#reading(sizes, applied, young))
    this.#readings$.next(reading)
    return reading
  }

  #reading(sizes: Usage, applied: Index, young = 0): Reading {
    const { limits } = this.gauge
    const level = this.#level
    const kind =
      this.#shareIn('heap', level, sizes) >= this.#shareOf(level, sizes) ? 'heap' : 'container'
    const reserve = this.server.reserve(kind)
    const limitOf = (of: keyof Sizes): number =>
      Math.max(0, Math.round(level[of] * limits[of] - this.server.reserve(of)))
    const roomIn = (of: keyof Sizes): number => Math.floor(limitOf(of) - sizes[of])
    const uncounted = Math.round(reserve * this.server.growth(sizes.heap))
    const isHigh = this.#high.isPassed || this.#full.isPassed
    return this.withOwner({
      kind,
      used: sizes[kind],
      limit: limitOf(kind),
      size: limits[kind],
      isHigh,
      isFull: this.#full.isPassed,
      room: Math.min(roomIn('heap') - young, roomIn('container')) - uncounted,
      applied,
      perEntry: this.#perEntry,
      reserve,
      uncounted,
      heap: sizes.heap,
      ofProgram: Math.min(sizes[kind], limitOf(kind)) - (kind === 'heap' ? 0 : sizes.runtime),
    })
  }
}

const now = (): Millis => performance.now()
