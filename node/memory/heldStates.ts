// A snapshot, a backup or a hash reads the state of an earlier entry, and so keeps alive each row that later commands replace.
import { Observable, type MonoTypeOperatorFunction, type SchedulerLike } from 'rxjs'
import type { Millis } from '../../lib/protocol/types.ts'
import { heldLevel, LAST, type Gauge } from './gauge.ts'

/** A server above `heldLevel` lets old rows take this share of the memory that it has left. */
const SHARE_OF_ROOM = 1 / 3
/** With less than this share of its limit left below the ceiling, a server would soon have to pause again. */
const MARGIN = 0.05
/** The memory is measured again before entries of this size could fill it. */
const ENTRY_BYTES = 2 ** 20
/** Most readers end within this time, and need no collection of garbage. */
const FIRST_WAIT: Millis = 50
/** A reader outside the node, which may never end, delays commands for this long at most. */
export const PATIENCE: Millis = 2000

interface Reader {
  readonly revoke: (() => void) | undefined
}

/** What is known from the first of the present readers on. */
interface Period {
  /** The lowest share of the memory, which is at least what the server needs without old rows. */
  floor: number
  /** The entries that may pass before the next measurement. */
  credit: number
  hasPaused: boolean
  pausedAt: Millis | undefined
  /** When a collection of garbage has shown that only the end of the readers makes room. */
  shortAt: Millis | undefined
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
    this.#period ??= {
      floor: Infinity,
      credit: 0,
      hasPaused: false,
      pausedAt: undefined,
      shortAt: undefined,
    }
    return () => {
      this.#readers.delete(reader)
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
    if (period.credit === 0) period.credit = this.#creditIn(this.gauge, period)
    const admitted = Math.min(count, period.credit)
    period.credit -= admitted
    return admitted
  }

  #creditIn(gauge: Gauge, period: Period): number {
    const now = this.clock.now()
    if (period.shortAt !== undefined) {
      if (now >= period.shortAt + PATIENCE) for (const { revoke } of this.#readers) revoke?.()
      return 0
    }
    const { room } = measure(gauge, period)
    if (room > 0) {
      period.pausedAt = undefined
      return Math.ceil((room * Math.min(gauge.limits.heap, gauge.limits.container)) / ENTRY_BYTES)
    }
    period.hasPaused = true
    period.pausedAt ??= now
    if (now >= Math.max(this.#collectAt, period.pausedAt + FIRST_WAIT)) this.#collect(gauge, period)
    return 0
  }

  #collect(gauge: Gauge, period: Period): void {
    const start = this.clock.now()
    this.#collectAt = Infinity
    const end = (): void => {
      const now = this.clock.now()
      // V8 ends a process that spends most of its time on collections.
      this.#collectAt = now + 3 * (now - start)
      const { room, allowed } = measure(gauge, period)
      if (room < Math.min(MARGIN, allowed / 2)) period.shortAt = now
    }
    gauge.collect('eager').then(end, end)
  }
}

/** The shares of the limit that old rows may take: in all, and still. Garbage counts as used. */
function measure(gauge: Gauge, period: Period): { allowed: number; room: number } {
  const [{ heap, young, container }, { limits }] = [gauge.read(), gauge]
  const share = Math.max((heap + young) / limits.heap, container / limits.container)
  const floor = (period.floor = Math.min(period.floor, share))
  const ceiling = Math.max(heldLevel(limits.heap), floor + SHARE_OF_ROOM * (LAST - floor))
  return { allowed: ceiling - floor, room: ceiling - share }
}
