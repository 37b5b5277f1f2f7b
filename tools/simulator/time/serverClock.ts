import type { SchedulerAction, SchedulerLike, Subscription } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import type { VirtualClock } from './virtualClock.ts'
import type { Task } from './eventHeap.ts'
import { scheduleOn } from './scheduleOn.ts'

/** A message or event for a server. */
interface PendingDelivery {
  readonly run: () => void
  /** Called if the server dies before it receives the event. */
  readonly lost: (() => void) | undefined
}

/** Ms between two overdue timers of a resumed process: each runs in a turn of its own. */
const TIMER_TURN_MS = 0.001

/** A period in which the clock ran at a constant speed: at the global time `since` it showed `shown`. */
interface ClockSegment {
  readonly shown: Millis
  readonly since: Millis
  readonly rate: number
}

interface Timer {
  /** By this server's clock. */
  readonly due: Millis
  readonly run: () => void
  task: Task | undefined
}

/**
 * A server's view of time. Its clock can run fast or slow and jump forwards, never back. While its process is
 * paused, timers and messages wait. When it resumes, overdue timers run first, as in a real process that was
 * suspended.
 */
export class ServerClock implements SchedulerLike {
  readonly #timers = new Set<Timer>()
  /** Timers that became due while the server was paused. */
  #overdue: Timer[] = []
  #deliveries: PendingDelivery[] = []
  /** Delivers the events that arrived while the server was paused. */
  #delivering: Task | undefined
  #isPaused = false
  #rate = 1
  /** The clock showed `#shown` at the global time `#since`. */
  #shown: Millis = 0
  #since: Millis = 0
  /** Earlier periods. Each jump or change of speed ends one. */
  readonly #segments: ClockSegment[] = []

  constructor(private readonly globalClock: VirtualClock) {}

  get isPaused(): boolean {
    return this.#isPaused
  }

  now(): Millis {
    return this.#shown + (this.globalClock.now() - this.#since) * this.#rate
  }

  /** The first global time at which the clock showed `shown` or more; the current time if it has not yet. */
  when(shown: Millis): Millis {
    const all = [...this.#segments, { shown: this.#shown, since: this.#since, rate: this.#rate }]
    const at = all.findLastIndex((stretch) => stretch.shown < shown)
    if (at < 0) return 0
    const { since, rate, shown: before } = all[at]!
    return Math.min(since + (shown - before) / rate, all[at + 1]?.since ?? this.globalClock.now())
  }

  schedule<T>(
    work: (this: SchedulerAction<T>, state: T) => void,
    delay = 0,
    state?: T,
  ): Subscription {
    return scheduleOn(this, work, delay, state as T)
  }

  after(delay: Millis, run: () => void): Timer {
    const timer: Timer = { due: this.now() + delay, run, task: undefined }
    this.#timers.add(timer)
    timer.task = this.globalClock.after(delay / this.#rate, () => this.#fire(timer))
    return timer
  }

  cancel(timer: Timer): void {
    if (timer.task !== undefined) this.globalClock.cancel(timer.task)
    this.#timers.delete(timer)
  }

  /** Delivers an event to the server: at once, when it resumes, or never if it dies first. */
  deliver(run: () => void, lost?: () => void): void {
    if (this.#isPaused) this.#deliveries.push({ run, lost })
    else run()
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    const overdue = this.#overdue
    this.#overdue = []
    const waiting = overdue.filter((timer) => this.#timers.has(timer))
    for (const [i, timer] of waiting.entries()) {
      timer.task = this.globalClock.after(i * TIMER_TURN_MS, () => this.#fire(timer))
    }
    this.#delivering = this.globalClock.after(waiting.length * TIMER_TURN_MS, () => {
      for (const { run, lost } of this.#deliveries.splice(0)) this.deliver(run, lost)
    })
  }

  /** Moves the clock forward by `ms`. */
  jump(ms: Millis): void {
    this.#set(this.now() + ms, this.#rate)
  }

  /** Sets the speed of the clock, relative to global time. */
  drift(rate: number): void {
    this.#set(this.now(), rate)
  }

  /** The process died: cancels its timers and drops its events. The clock continues. */
  clear(): void {
    for (const timer of this.#timers) this.cancel(timer)
    if (this.#delivering !== undefined) this.globalClock.cancel(this.#delivering)
    this.#overdue = []
    const unread = this.#deliveries.splice(0)
    this.#isPaused = false
    for (const { lost } of unread) lost?.()
  }

  #fire(timer: Timer): void {
    timer.task = undefined
    if (this.#isPaused) {
      this.#overdue.push(timer)
      return
    }
    this.#timers.delete(timer)
    timer.run()
  }

  #set(shown: Millis, rate: number): void {
    this.#segments.push({ shown: this.#shown, since: this.#since, rate: this.#rate })
    this.#shown = shown
    this.#since = this.globalClock.now()
    this.#rate = rate
    for (const timer of this.#timers) {
      if (timer.task === undefined) continue
      this.globalClock.cancel(timer.task)
      const delay = Math.max(0, timer.due - shown) / rate
      timer.task = this.globalClock.after(delay, () => this.#fire(timer))
    }
  }
}
