import { setInterval } from 'node:timers'
import { beforeAll } from 'vitest'
import { discount, time } from '../../tools/rig/host/time.ts'

// All processes follow the host's clock. In that of a spec, servers and clients also share one event loop.
// So time almost stands while it is blocked, and they get their turns to answer before a short timeout ends.

/** The most milliseconds that one turn of the event loop counts for in full. */
const LONGEST_TURN = 10

/** The rest of a turn counts at this rate, so that a loop which waits for the clock still ends. */
const BLOCKED_RATE = 0.01

const lostByHost = time.lost

/** The time in which the host has served this process. */
export const hostNow = (): number => time.real() - lostByHost()

let countsBlocks = false
let turn = { begun: hostNow(), lostBefore: 0 }

const lostInTurns = (): number =>
  turn.lostBefore +
  (countsBlocks ? 0 : Math.max(0, hostNow() - turn.begun - LONGEST_TURN) * (1 - BLOCKED_RATE))

const endTurn = (): void => void (turn = { lostBefore: lostInTurns(), begun: hostNow() })

setInterval(endTurn, LONGEST_TURN / 2).unref()
discount(() => lostByHost() + lostInTurns())

/** Sets `Date.now()` right, also for the children, so that it stays close to the times of files and other programs. */
export function catchUpWithCalendar(): void {
  time.since = time.lost()
  process.env['HOST_CLOCK_SINCE'] = String(lostByHost())
}

/** For a file or a `describe` about time: a blocked event loop counts in full. The host's clock still applies. */
export function countBlockedTime(): void {
  const count = (isOn: boolean): void => {
    endTurn()
    countsBlocks = isOn
  }
  beforeAll(() => {
    count(true)
    return () => count(false)
  })
}
