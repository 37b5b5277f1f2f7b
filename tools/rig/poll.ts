import { setTimeout as sleep } from 'node:timers/promises'

const INTERVAL_MS = 20
const TIMEOUT_MS = 30_000

/** Repeats `attempt` until it returns a value. An error counts as "not yet". Rejects after half a minute. */
export async function waitFor<T>(what: string, attempt: () => Promise<T | undefined>): Promise<T> {
  const end = performance.now() + TIMEOUT_MS
  for (;;) {
    const found = await attempt().catch(() => undefined)
    if (found !== undefined) return found
    if (performance.now() > end) throw new Error(`no ${what} within ${TIMEOUT_MS} ms`)
    await sleep(INTERVAL_MS)
  }
}
