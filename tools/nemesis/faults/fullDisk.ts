import { setTimeout as sleep } from 'node:timers/promises'
import { fill } from '../disk.ts'
import type { Server } from '../server.ts'
import { put } from '../store.ts'
import type { Fault } from './fault.ts'

/**
 * Fills the victims' disks. The log keeps a file in reserve, so a server could go on for long. Therefore
 * the fault either restarts the victims on the full disk, or writes until the reserve is used up. A victim
 * must refuse writes, keep running, and recover by itself when space is free again. Effects: servers that
 * reported a full disk.
 */
export const fullDisk: Fault = async ({ victims, others, strength, duration }) => {
  const end = performance.now() + duration
  const before = victims.map(({ diskFullNotices }) => diskFullNotices)
  const fillers = victims.map(({ disk }) => fill(disk))
  if (strength < 0.6) await writeBurst(victims, others, end)
  else await Promise.all(victims.map(restart))
  return () => {
    for (const stopFilling of fillers) stopFilling()
    return victims.filter(({ diskFullNotices }, i) => diskFullNotices > before[i]!).length
  }
}

/** Bytes of one burst: more than the reserve of the log. */
const BURST_BYTES = 2 << 20

const VALUE_BYTES = 64 << 10

const RETRY_DELAY_MS = 50

async function restart(server: Server): Promise<void> {
  await server.kill()
  server.start()
}

/** Writes large values to all servers until the burst is complete. Replication brings them to the victims. */
async function writeBurst(
  victims: readonly Server[],
  others: readonly Server[],
  end: number,
): Promise<void> {
  const value = new Uint8Array(VALUE_BYTES)
  let written = 0
  const writing = [...others, ...victims].map(async ({ url }) => {
    while (written < BURST_BYTES && performance.now() < end) {
      const { response } = await put(url, 'bulk', value)
      if (response.type !== 'failed') written += VALUE_BYTES
      else await sleep(RETRY_DELAY_MS)
    }
  })
  await Promise.all(writing)
}
