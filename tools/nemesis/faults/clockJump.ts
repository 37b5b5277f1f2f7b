import type { Server } from '../server.ts'
import { fetchStatus } from '../status.ts'
import type { Fault } from './fault.ts'

/** In the format of libfaketime: an hour ahead, two hours back, a year ahead, and ten times as fast. */
const JUMPS = ['+3600', '-7200', '+31536000', '+600 x10'] as const

/** A clock is wrong if it differs by more than this. Servers report it to the second. */
const MIN_DIFFERENCE_MS = 10_000

/** Changes the wall clock of the victims. Effects: servers that then reported a wrong time. */
export const clockJump: Fault = ({ victims, strength }) => {
  const jump = JUMPS[Math.floor(strength * JUMPS.length)]!
  for (const { faults } of victims) faults.setClock(jump)
  return async () => {
    const off = await Promise.all(victims.map(isClockWrong))
    for (const { faults } of victims) faults.setClock('+0')
    return off.filter(Boolean).length
  }
}

/** A busy server may need several requests. */
const MAX_ATTEMPTS = 4

async function isClockWrong(server: Server): Promise<boolean> {
  for (let i = 0; i < MAX_ATTEMPTS; i++) {
    const status = await fetchStatus(server)
    if (status !== undefined) return Math.abs(status.clock - Date.now()) > MIN_DIFFERENCE_MS
  }
  return false
}
