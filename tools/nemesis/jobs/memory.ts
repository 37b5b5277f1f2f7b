import type { Coordinator } from 'rxraft/coordination'
import { retrying } from './producer.ts'

const ROUNDS = 10
/** Compiled code and the log grow by less. Kept jobs would take about 1 kB each. */
const MAX_GROWTH = 8e6

/** Runs ten times the jobs that a queue keeps, without restarts, which would hide a leak. Throws if a voter's heap grows. */
export async function checkMemory(shop: Coordinator, keep: number): Promise<void> {
  const [queue, probe] = [shop.queue('calm'), shop.queue<null, number>('heap of a')]
  const working = queue.work(() => 0, { concurrency: 256, keep }).subscribe()
  const heaps: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const jobs = Array.from({ length: keep }, (_, value) => ({ value }))
    await queue.result((await retrying(() => queue.addAll(jobs))).at(-1)!)
    heaps.push(await probe.result(await retrying(() => probe.add(null))))
  }
  working.unsubscribe()
  const shown = heaps.map((bytes) => (bytes / 1e6).toFixed(1)).join(', ')
  console.log(`heap of a voter in MB, after each ${keep} further jobs: ${shown}`)
  if (heaps.at(-1)! - heaps[1]! > MAX_GROWTH) throw new Error(`the heap grows: ${shown} MB`)
}
