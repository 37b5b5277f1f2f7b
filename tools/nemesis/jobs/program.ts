// What clients and voters run. It notes each step in one file before it goes on, so that `kill -9` hides none.
import { once } from 'node:events'
import { openSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { repeat, retry } from 'rxjs'
import { Timeout } from 'rxraft'
import type { Coordinator, Job } from 'rxraft/coordination'
import { keyOf, type JobEvent } from './history.ts'
import type { UseEvent } from './overlaps.ts'

/** The exit code of a handler that crashes on purpose. */
export const CRASH = 70
export const DRAIN_SIGNAL = 'SIGUSR2'
const TIMEOUT = 2000
const BLOCKS = [200, 3000, 10_000, 700, 1500]
const { pid } = process

export type Note = (...event: JobEvent | UseEvent) => void

export function openNotes(path: string): Note {
  const file = openSync(path, 'a')
  // The line break comes first, so that a line that a kill cuts short spoils no other.
  return (...event) => void writeSync(file, `\n${JSON.stringify(event)}`)
}

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

async function misbehave(job: number): Promise<void> {
  if (job % 2003 === 300) block(BLOCKS[Math.floor(job / 2003) % BLOCKS.length]!)
  // Ignores its signal.
  if (job % 1009 === 400) await sleep(1.5 * TIMEOUT)
  if (job % 9001 === 500) process.exit(CRASH)
}

async function handle(note: Note, { value, fence, attempt, signal }: Job<number>): Promise<number> {
  const key = keyOf(value)
  const resources = [`job ${value}`, ...(key === undefined ? [] : [key])]
  note('ran', value, fence)
  note('began', pid, ...resources)
  if (value % 7 === 0) await sleep(value % 20)
  if (attempt === 1) await misbehave(value)
  const fails = (value % 101 === 0 && attempt === 1) || signal.reason instanceof Timeout
  note(fails ? 'failed' : 'succeeded', pid, ...resources)
  if (fails) throw new Error('this attempt fails')
  return fence
}

export function runProgram(shop: Coordinator, path: string): void {
  const note = openNotes(path)
  process.once('exit', () => note('died', pid))
  const options = {
    concurrency: 64,
    timeout: TIMEOUT,
    until$: once(process, DRAIN_SIGNAL),
  }
  shop
    .queue<number, number>('jobs')
    .work((job) => handle(note, job), options)
    .subscribe({
      next: ({ state, value, fence }) => state === 'done' && note('committed', value, fence),
      complete: () => process.exit(),
    })
  const guarded = async (): Promise<void> => {
    note('began', pid, 'lock')
    await sleep(100)
    note('succeeded', pid, 'lock')
  }
  shop
    .lock('lock')
    .hold(guarded)
    .pipe(repeat(), retry({ delay: 100 }))
    .subscribe()
}
