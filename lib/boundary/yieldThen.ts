import type { SchedulerLike } from 'rxjs'
import type { Millis } from '../protocol/types.ts'

/** Taken at the import, so that fake timers do not replace them. A browser has no `setImmediate`. */
const timers = globalThis.process?.getBuiltinModule?.('node:timers')
const [setTimer, clearTimer] = [
  timers?.setTimeout ?? setTimeout,
  timers?.clearTimeout ?? clearTimeout,
]
const { setImmediate: setTurn, clearImmediate: clearTurn } = timers ?? {}

/**
 * Lets the event loop turn, and then runs `work`: after `ms` of the scheduler or of real time, whichever passes first.
 * A marble test never leaves its turn, and a test with fake timers may never move its clock.
 */
export function yieldThen(work: () => void, scheduler: SchedulerLike, ms: Millis = 0): void {
  let isDone = false
  const run = (): void => {
    if (isDone) return
    isDone = true
    if (turn === undefined) clearTimer(timer)
    else clearTurn(turn)
    work()
  }
  const turn = ms === 0 ? setTurn?.(run) : undefined
  const timer = turn === undefined ? setTimer(run, ms) : undefined
  scheduler.schedule(run, ms)
}

/** Runs `work` after all microtasks, whatever a test has done to the timers. */
export const afterTurn = (work: () => void): void => void (setTurn ?? setTimer)(work)
