// A worker that notes each attempt in a file before it returns, so that `kill -9` hides none.
import { openSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Job } from 'rxraft/coordination'
import { connectTo } from '../../../../bench/jobs/connect.ts'
import type { JobEvent } from './history.ts'

const [address, path] = process.argv.slice(2) as [string, string]
const file = openSync(path, 'a')
// The line break comes first, so that a line that a kill cuts short spoils no other.
const note = (...event: JobEvent) => writeSync(file, `\n${JSON.stringify(event)}`)

async function handle({ value, fence, attempt }: Job<number>): Promise<number> {
  note('ran', value, fence)
  if (value % 7 === 0) await sleep(value % 20)
  if (value % 101 === 0 && attempt === 1) throw new Error('the first attempt fails')
  return fence
}

connectTo(address)
  .shop.queue<number, number>('jobs')
  .work(handle, { concurrency: 128, keep: 100_000, onceFor: 60_000 })
  .subscribe(({ state, value, fence }) => {
    if (state === 'done') note('committed', value, fence)
  })
