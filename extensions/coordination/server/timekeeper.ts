import type { Subscription } from 'rxjs'
import type { Leader } from 'rxraft'
import { wallClock } from '../ambient.ts'
import type { CheckedClock } from '../client/clock.ts'
import type { Clock, Command } from '../protocol.ts'
import { submitTo, type CoordinationNode } from './node.ts'

/** A follower ticks only if the leader is this many ms late, as when the leader does not keep the time. */
const STANDBY_DELAY = 250
/** Milliseconds before another tick, after one that had no effect. */
const RETRY_DELAY = 20
/** A restart counts as at most this many ms, which bounds the harm of a wall clock that is ahead. A restore adds the age of its backup. */
const MAX_DOWNTIME = 86_400_000

/**
 * Proposes a tick whenever a timer of the machine needs one. The time of a tick is that of the previous one, plus the
 * time since then on this server's monotonic clock. Only the time before this server's start comes from the wall clock.
 * While a job waits for its `runAt`, a tick also brings the date.
 */
export class Timekeeper {
  #clock: Clock = { now: 0, ticks: -1, timers: 0, wakeAt: Infinity }
  /** The time of the log minus the time of this server. */
  #offset = 0
  /** The same with the downtime, until the next tick. Only a leader uses it: a follower may be the only one that was down. */
  #startOffset = -Infinity
  /** For ticks, if no tick has followed a restore at this server's start. */
  #restored: { readonly restored: number } | undefined
  #leader: Leader | undefined
  #latestTick: Command<'tick'> | undefined
  #hasTickedLast = false
  #isTicking = false
  #isStarted = false
  #timer: Subscription | undefined

  constructor(
    private readonly node: CoordinationNode,
    private readonly checked: CheckedClock,
  ) {}

  /** Without a leader, no tick is proposed. */
  onLeader(leader: Leader | undefined): void {
    this.#leader = leader
    this.#schedule()
  }

  /** A repair can bring a state with fewer timers than this server has seen. */
  onRestore(): void {
    this.#clock = { ...this.#clock, timers: 0 }
  }

  /** Takes the clock as a query has found it. The first one may be from before this server's start. */
  onRead(clock: Clock): void {
    this.onClock(clock)
    if (this.#isStarted) return
    this.#isStarted = true
    const { scheduler, tools } = this.node
    const { now, wall = Infinity } = this.#clock
    const restoredAt = tools.restoredAt() ?? 0
    if (restoredAt > (this.#clock.wall ?? 0)) this.#restored = { restored: this.#clock.timers }
    const untilRestore = Math.max(0, restoredAt - wall)
    const downtime = Math.min(wallClock(this.node) - wall, untilRestore + MAX_DOWNTIME)
    this.#startOffset = now + downtime - scheduler.now()
    this.#schedule()
  }

  onClock(clock: Clock): void {
    const before = this.#clock
    if (clock.ticks < before.ticks || clock.timers < before.timers) return
    this.#clock = clock
    if (clock.ticks > before.ticks) {
      this.#startOffset = -Infinity
      const own = this.#latestTick
      this.#hasTickedLast = own?.ticks === clock.ticks - 1 && own.now === clock.now
      // Keep the offset after an own tick, or the log would lose the time that each commit takes.
      if (!this.#hasTickedLast) this.#offset = clock.now - this.node.scheduler.now()
    } else if (clock.wakeAt === before.wakeAt) return
    this.#schedule()
  }

  #now(): number {
    return Math.max(this.#clock.now, Math.floor(this.node.scheduler.now() + this.#offset))
  }

  #schedule(atLeast = 0): void {
    this.#timer?.unsubscribe()
    const leader = this.#leader
    const { wakeAt } = this.#clock
    if (leader === undefined || wakeAt === Infinity || this.#isTicking || !this.#isStarted) return
    if (leader.id === this.node.id) this.#offset = Math.max(this.#offset, this.#startOffset)
    const standby = leader.id === this.node.id || this.#hasTickedLast ? 0 : STANDBY_DELAY
    const delay = Math.max(atLeast, wakeAt - this.#now()) + standby
    this.#timer = this.node.scheduler.schedule(() => this.#tick(leader.term), delay)
  }

  #tick(term: number): void {
    this.#isTicking = true
    if (this.#clock.awaitsDate !== true) return this.#propose(term)
    this.checked.checked().subscribe(() => this.#propose(term, Math.floor(this.checked.now())))
  }

  #propose(term: number, date?: number): void {
    const { ticks, timers } = this.#clock
    const wall = wallClock(this.node)
    this.#latestTick = {
      type: 'tick',
      now: this.#now(),
      ticks,
      timers,
      term,
      wall,
      ...(date !== undefined && { date }),
      ...this.#restored,
    }
    const onEnd = (clock?: Clock): void => {
      if (clock !== undefined) this.onClock(clock)
      this.#isTicking = false
      this.#schedule(clock === undefined ? RETRY_DELAY : 0)
    }
    submitTo(this.node, this.#latestTick).subscribe({
      next: ({ clock }) => onEnd(clock),
      error: () => onEnd(),
    })
  }
}
