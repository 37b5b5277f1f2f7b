import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { slowDisk } from '../rig/slowDisk.ts'

const HEAP_MB = 128
const SYNC_MS = 200
const PAUSE_MS = [200, 600] as const
const BETWEEN_PAUSES_MS = [2_000, 8_000] as const

/** Starts Node.js with these arguments. */
export type Host = (args: readonly string[]) => ChildProcessWithoutNullStreams

export const plainHost: Host = (args) => spawn(process.execPath, args)

/** Gives each process a small heap, a slow disk and pauses. */
export function poorHost(folder: string): Host {
  const disk = slowDisk(folder)
  disk.delay(SYNC_MS)
  return (args) => {
    const heap = `--max-old-space-size=${HEAP_MB}`
    const child = spawn(process.execPath, [heap, ...args], { env: disk.env })
    void pauseAtRandom(child)
    return child
  }
}

async function pauseAtRandom(child: ChildProcess): Promise<void> {
  do {
    await sleep(randomInt(...BETWEEN_PAUSES_MS), undefined, { ref: false })
    child.kill('SIGSTOP')
    await sleep(randomInt(...PAUSE_MS))
  } while (child.kill('SIGCONT'))
}
