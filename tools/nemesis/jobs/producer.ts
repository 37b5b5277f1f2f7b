import { setTimeout as sleep } from 'node:timers/promises'
import { isRaftError } from 'rxraft'
import type { Queue } from 'rxraft/coordination'
import { keyOf, type JobHistory } from './history.ts'

const BATCH = 200
/** Batches whose results are not read yet. Together they are far fewer jobs than the queue keeps. */
const MAX_OPEN_BATCHES = 20
/** Milliseconds without a fault in which some job must finish. */
const STALL_TIMEOUT = 180_000

/** Adds jobs, and reads their results. */
export class Producer {
  #error: Error | undefined

  constructor(
    private readonly queue: Queue<number, number>,
    private readonly history: JobHistory,
  ) {}

  /** Never rejects: `until` throws the error. */
  async run(from: number, to: number): Promise<void> {
    let next = from
    const lane = async () => {
      while (next < to) await this.#runBatch(next, (next = Math.min(to, next + BATCH)))
    }
    await Promise.all(Array.from({ length: MAX_OPEN_BATCHES }, lane)).catch(
      (error: Error) => (this.#error = error),
    )
  }

  /** Waits until the results of this many jobs are read. */
  async until(count: number): Promise<void> {
    let [finished, since] = [-1, 0]
    while (this.history.finished < count) {
      if (this.#error !== undefined) throw this.#error
      if (this.history.finished > finished)
        [finished, since] = [this.history.finished, performance.now()]
      if (performance.now() - since > STALL_TIMEOUT)
        throw new Error(`no job has finished for ${STALL_TIMEOUT} ms`)
      await sleep(5)
    }
  }

  async #runBatch(from: number, to: number): Promise<void> {
    const { queue, history } = this
    const jobs = Array.from({ length: to - from }, (_, i) => {
      const [value, key] = [from + i, keyOf(from + i)]
      return { value, once: String(value), ...(key && { key }) }
    })
    const ids = await retrying(() => queue.addAll(jobs))
    await Promise.all(
      ids.map(async (id, i) => {
        history.record(['added', from + i, id])
        history.record(['read', from + i, await queue.result(id)])
      }),
    )
  }
}

/** A call times out while all servers restart. */
export async function retrying<T>(call: () => Promise<T>, left = 10): Promise<T> {
  try {
    return await call()
  } catch (error) {
    if (left === 0 || !isRaftError(error) || !error.retryable) throw error
    return retrying(call, left - 1)
  }
}
