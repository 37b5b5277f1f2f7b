// A snapshot, a backup or a hash reads the state of an earlier entry, and so keeps alive each row that later commands replace.
import { Observable, type MonoTypeOperatorFunction, type SchedulerLike } from 'rxjs'
import type { Millis } from '../../lib/protocol/types.ts'
import { heldLevel, LAST, type Gauge, type Sizes } from './gauge.ts'

/** A server above `heldLevel` lets old rows take this share of the memory that it has left. */
const SHARE_OF_ROOM = 1 / 3
/** With less than this share of its limit left below the ceiling, a server would soon have to pause again. */
const MARGIN = 0.05
/** The memory is measured again before entries of this size could fill it. */
const ENTRY_BYTES = 2 ** 20
/** A measurement holds for this long, in which commands can take little memory. */
const FRESH: Millis = 1
/** Most readers end within this time, and need no collection of garbage. */
const FIRST_WAIT: Millis = 50
/** A reader outside the node, which may never end, can be ended once commands have waited for this long. */
export const PATIENCE: Millis = 2000

interface Reader {
  readonly revoke: (() => void) | undefined
}

/** A time in which the machine applies nothing, so only the end of a reader can turn rows into garbage. */
interface Pause {
  readonly since: Millis
  /** Those that began before the pause and still run. Later ones keep no old rows. */
  readonly readers: Set<Reader>
  /** How many of them ran when the last finished collection began. It proves nothing once another has ended. */
  collectedWith?: number
}

/** The entries from one measurement to the next. */
interface Run {
  readonly at: Millis
  /** The share of the memory at its start. */
  readonly share: number
  readonly limit: number
  admitted: number
}

/** What is known from the first of the present readers on. */
interface Period {
  /** The lowest share of the memory, which is at least what the server needs without old rows. */
  floor: number
  run: Run | undefined
  hasPaused: boolean
  pause: Pause | undefined
}

/** Counts the readers of old states, and makes the machine wait for them before their rows fill the memory. */
export class HeldStates {
  readonly #readers = new Set<Reader>()
  #period: Period | undefined
  /** When the next collection may begin. `Infinity` while one is under way. */
  #collectAt: Millis = 0

  /** Without a gauge, nothing waits. */
  constructor(
    private readonly gauge: Gauge | undefined,
    private readonly clock: Pick<SchedulerLike, 'now'>,
  ) {}

  /** Returns a function that ends the hold. Give `revoke` for a reader whose pace the node does not set: it must end the hold. */
  hold(revoke?: () => void): () => void {
    const reader = { revoke }
    this.#readers.add(reader)
    this.#period ??= { floor: Infinity, run: undefined, hasPaused: false, pause: undefined }
    return () => {
      this.#readers.delete(reader)
      this.#period?.pause?.readers.delete(reader)
      if (this.#readers.size === 0) this.#period = undefined
    }
  }

  /** Holds while its source runs. */
  during<T>(): MonoTypeOperatorFunction<T> {
    return (source$) =>
      new Observable((subscriber) => {
        subscriber.add(this.hold())
        return source$.subscribe(subscriber)
      })
  }

  /** Whether commands have had to wait, so that the readers should take no rests. */
  get isUrgent(): boolean {
    return this.#period?.hasPaused === true
  }

  /** How many of these entries the machine may apply now. After 0, ask again in a few milliseconds. */
  readonly admit = (count: number): number => {
    const period = this.#period
    if (period === undefined || this.gauge === undefined) return count
    const now = this.clock.now()
    let { run } = period
    if (run === undefined || run.admitted === run.limit || now >= run.at + FRESH)
      run = period.run = this.#nextRun(this.gauge, period, now)
    const admitted = Math.min(count, run.limit - run.admitted)
    run.admitted += admitted
    return admitted
  }

  #nextRun(gauge: Gauge, period: Period, now: Millis): Run {
    const { share, room, allowed } = measure(gauge, period)
    const isFree = room > (period.pause === undefined ? 0 : Math.min(MARGIN, allowed / 2))
    if (isFree) period.pause = undefined
    else this.#wait(gauge, period, now)
    const limit = isFree ? entriesFor(room, share, gauge.limits, period.run) : 0
    return { at: now, share, limit, admitted: 0 }
  }

  #wait(gauge: Gauge, period: Period, now: Millis): void {
    const pause = (period.pause ??= { since: now, readers: new Set(this.#readers) })
    period.hasPaused = true
    if (pause.collectedWith === pause.readers.size) {
      if (now >= pause.since + PATIENCE) this.#revokeOldest(pause)
    } else if (now >= Math.max(this.#collectAt, pause.since + FIRST_WAIT))
      this.#collect(gauge, pause)
  }

  /** The node's own readers end by themselves, and that may make enough room. */
  #revokeOldest(pause: Pause): void {
    if ([...pause.readers].some(({ revoke }) => revoke === undefined)) return
    for (const { revoke } of this.#readers) if (revoke !== undefined) return revoke()
  }

  #collect(gauge: Gauge, pause: Pause): void {
    const [start, readers] = [this.clock.now(), pause.readers.size]
    this.#collectAt = Infinity
    const end = (): void => {
      const now = this.clock.now()
      // V8 ends a process that spends most of its time on collections.
      this.#collectAt = now + 3 * (now - start)
      pause.collectedWith = readers
    }
    gauge.collect('eager').then(end, end)
  }
}

/** A small command can replace many rows, so runs begin with one entry and at most double, at the cost that the last has shown. */
function entriesFor(room: number, share: number, limits: Sizes, last: Run | undefined): number {
  if (last === undefined || last.admitted === 0) return 1
  const least = ENTRY_BYTES / Math.min(limits.heap, limits.container)
  const perEntry = Math.max(least, (share - last.share) / last.admitted)
  return Math.max(1, Math.min(2 * last.admitted, Math.floor(room / perEntry)))
}

/** Shares of the limit: the used one, and what old rows may take in all, and still. Garbage counts as used. */
function measure(gauge: Gauge, period: Period): Record<'share' | 'allowed' | 'room', number> {
  const [{ heap, young, container }, { limits }] = [gauge.read(), gauge]
  const share = Math.max((heap + young) / limits.heap, container / limits.container)
  const floor = (period.floor = Math.min(period.floor, share))
  const ceiling = Math.max(heldLevel(limits.heap), floor + SHARE_OF_ROOM * (LAST - floor))
  return { share, allowed: ceiling - floor, room: ceiling - share }
}
