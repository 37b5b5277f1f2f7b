import { clearTimeout, setInterval, setTimeout } from 'node:timers'
import { Subscription, type SchedulerAction, type SchedulerLike } from 'rxjs'
import { microtaskScheduler } from '../../lib/support/microtasks.ts'

/** The most milliseconds that one turn of the event loop counts for. */
const LONGEST_TURN = 10

const realTime = (): number => process.uptime() * 1000
let turn = { real: realTime(), steady: Date.now() }
const now = (): number => turn.steady + Math.min(realTime() - turn.real, LONGEST_TURN)
setInterval(() => (turn = { steady: now(), real: realTime() }), LONGEST_TURN / 2).unref()

/**
 * Real time that stands still while this process does. On a busy machine, servers and clients of one
 * process then still get the turns in which they answer each other before a short timeout ends.
 */
export const steadyScheduler: SchedulerLike = {
  now,
  schedule: <T>(work: Work<T>, delay?: number, state?: T) =>
    new SteadyTimer(work).schedule(state, delay),
}

type Work<T> = (this: SchedulerAction<T>, state: T) => void

class SteadyTimer<T> extends Subscription implements SchedulerAction<T> {
  #timer: NodeJS.Timeout | undefined

  constructor(private readonly work: Work<T>) {
    super(() => clearTimeout(this.#timer))
  }

  schedule(state?: T, delay = 0): Subscription {
    clearTimeout(this.#timer)
    if (this.closed) return this
    const due = now() + delay
    const onTimer = (): void => {
      if (now() < due) this.schedule(state, due - now())
      else this.work(state as T)
    }
    this.#timer = setTimeout(onTimer, Math.ceil(delay))
    return this
  }
}

/** Options of a node in steady time, whose turns end as they do by default. */
export const steadyTime = { scheduler: steadyScheduler, turnScheduler: microtaskScheduler }
