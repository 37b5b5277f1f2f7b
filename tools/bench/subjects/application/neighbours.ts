/** Other work of an application, which shares a process with its node or its client. */
import { pbkdf2 } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

const BLOCK_MS = 10
/** Four times the threads of the pool, so that a task always waits. */
const HASHES = 16
/** A tenth of what a login takes, so that a store that waits for the pool is slow, and does not end the run. */
const ITERATIONS = 21_000

const hash = () => promisify(pbkdf2)('password', 'salt', ITERATIONS, 64, 'sha512')

/** Pauses differ, or the blocks of the three processes would keep their distance for a whole run. */
async function pauseAndBlock(): Promise<void> {
  await sleep(Math.round(BLOCK_MS * (0.5 + Math.random())))
  for (const end = performance.now() + BLOCK_MS; performance.now() < end;);
}

/** Each neighbour is some loops that repeat one task. */
export const NEIGHBOURS = {
  'full pool': { loops: HASHES, task: hash },
  'busy loop': { loops: 1, task: pauseAndBlock },
}

export type Neighbour = keyof typeof NEIGHBOURS
