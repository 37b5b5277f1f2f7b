import type { SchedulerLike } from 'rxjs'
import type { Millis } from '../protocol/types.ts'
import { captureContext } from '../support/asyncContext.ts'
import { yieldThen } from './yieldThen.ts'

/** Enough for any counted retry, and far too few to fill the stack. */
const BUDGET = 100

/** A smaller count needs no timer to reset it. */
const UNTIMED = 20

/** A loop that has filled this many turns in a row is endless. */
const FREE_TURNS = 100

/**
 * Breaks loops of retries and repeats. Lets `BUDGET` endings pass in a turn of the event loop, and holds further ones until
 * the next. In a marble test that is the same column. It counts for a whole node or client, because `defer` and promises
 * make a new call for each attempt.
 */
export class Throttle {
  #count = 0
  #held: (() => void)[] = []
  #busyTurns = 0
  #resetAt: Millis | undefined

  /** An endless loop waits for `rest` instead of a turn, which spares the processor and lets virtual time pass. */
  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly rest: Millis = 0,
  ) {}

  get isFull(): boolean {
    return this.#count >= BUDGET
  }

  count(): void {
    if (++this.#count !== UNTIMED) return
    yieldThen(() => this.#reset(), this.scheduler, this.#busyTurns < FREE_TURNS ? 0 : this.rest)
  }

  /** Calls `end` at once, or in the next turn. */
  pass(end: () => void): void {
    if (this.isFull) {
      const inContext = captureContext()
      return void this.#held.push(() => inContext(end, undefined))
    }
    this.count()
    end()
  }

  #reset(): void {
    const [held, now] = [this.#held, this.scheduler.now()]
    this.#busyTurns = held.length > 0 || now === this.#resetAt ? this.#busyTurns + 1 : 0
    this.#resetAt = now
    this.#count = 0
    this.#held = []
    for (const end of held) end()
  }
}
