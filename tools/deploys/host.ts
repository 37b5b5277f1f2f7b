import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { slowDisk } from '../rig/slowDisk.ts'
import { startNode, type Child } from '../rig/child.ts'

const HEAP_MB = 128
const SYNC_MS = 200
const PAUSE_MS = [200, 600] as const
const BETWEEN_PAUSES_MS = [2_000, 8_000] as const

/** Starts Node.js with these arguments. */
export type Host = (args: readonly string[]) => Child

export const plainHost: Host = startNode

/** Gives each process a small heap, a slow disk and pauses. */
export function poorHost(folder: string): Host {
  const disk = slowDisk(folder)
  disk.delay(SYNC_MS)
  return (args) => {
    const heap = `--max-old-space-size=${HEAP_MB}`
    const child = startNode([heap, ...args], { env: disk.env })
    void pauseAtRandom(child)
    return child
  }
}

async function pauseAtRandom(child: Child): Promise<void> {
  do {
    await sleep(randomInt(...BETWEEN_PAUSES_MS), undefined, { ref: false })
    child.signal('SIGSTOP')
    await sleep(randomInt(...PAUSE_MS))
    child.signal('SIGCONT')
  } while (child.isRunning)
}
