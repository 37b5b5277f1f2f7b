/** Times one call at a time on the processes of an application. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Server } from './server.ts'

/** Milliseconds between two single calls. */
const PAUSE_MS = 10

interface Calls {
  readonly action: 'write' | 'read'
  /** The number of the first call, which decides its key. */
  readonly first: number
  readonly calls: number
  /** Ends the calls early, once each server has had one. */
  readonly limitMs: number
}

/** The servers take turns. Returns the time of each call, in ms. */
export async function singleCalls(
  servers: readonly Server[],
  { action, first, calls, limitMs }: Calls,
): Promise<number[]> {
  const times: number[] = []
  const end = performance.now() + limitMs
  for (let n = 0; n < calls && (n < servers.length || performance.now() < end); n++) {
    times.push((await servers[n % servers.length]!.call('act', action, first + n)) as number)
    await sleep(PAUSE_MS)
  }
  return times
}
