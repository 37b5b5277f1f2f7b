import { setTimeout as sleep } from 'node:timers/promises'
import { sendTo } from '../changeMembers.ts'
import type { Fault } from './fault.ts'

const INTERVAL_MS = 300

/**
 * Transfers leadership again and again, to the victims in turn or to the best server. Effects: completed
 * transfers.
 */
export const transfer: Fault = async ({ fleet, victims, strength, duration }) => {
  const end = performance.now() + duration
  let done = 0
  for (let i = 0; performance.now() < end; i++) {
    const to = strength < 0.7 ? victims[i % victims.length]!.id : undefined
    const body = Buffer.from(JSON.stringify({ to }))
    const server = fleet.servers[i % fleet.servers.length]!
    if ((await sendTo(server, { method: 'POST', path: '/transfer', body })) === 200) done++
    await sleep(INTERVAL_MS)
  }
  return () => done
}
