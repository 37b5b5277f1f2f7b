import { totalmem } from 'node:os'
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import { measureMemory } from 'node:vm'
import { Observable } from 'rxjs'
import { allowHeapGrowth } from './heapGrowth.ts'
import { delayAfter, usageOf, type Usage } from './usage.ts'

/** Bytes of JavaScript's heap, and of the heap together with buffers. Large values are in buffers. */
export interface Memory {
  readonly heap: number
  readonly total: number
}

/** Less than half, because a follower holds two states while it restores its leader's snapshot. */
const SHARE = 0.45

/** Garbage alone does not fill this share of the heap: V8 collects it halfway to the end. */
const CRITICAL = 0.8

/** The limits of this process. */
export function memoryLimits(maxMemory: number | undefined): Memory {
  const available = Math.min(totalmem(), process.constrainedMemory() || Infinity)
  return { heap: Math.floor(SHARE * heapSize()), total: maxMemory ?? Math.floor(SHARE * available) }
}

/** V8's own figure includes the space for young objects, which is a large part of a small heap. */
function heapSize(): number {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ')
  const mebibytes = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]
  return Number(mebibytes) * 2 ** 20 || getHeapStatistics().heap_size_limit
}

/** Includes garbage. */
function measure(): Memory {
  const old = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith('new_'))
  const heap = old.reduce((sum, space) => sum + space.space_used_size, 0)
  return { heap, total: heap + getHeapStatistics().external_memory }
}

/** Compares with the limit that is nearer. */
function compare(used: Memory, limits: Memory, wasFull: boolean): Usage {
  const part = used.heap / limits.heap > used.total / limits.total ? 'heap' : 'total'
  return usageOf(used[part], limits[part], wasFull)
}

/**
 * Emits the memory of this process, at once and then at least once a second. It counts as full only
 * if collecting garbage does not help.
 */
export const watchMemory = (limits: Memory): Observable<Usage> =>
  new Observable((subscriber) => {
    let isFull = false
    let collectAt = 0
    let timer: NodeJS.Timeout
    const collect = async (): Promise<void> => {
      collectAt = Infinity
      const start = performance.now()
      await collectGarbage()
      // V8 frees buffers in the background, and surely has by the end of the next collection.
      if (compare(measure(), limits, isFull).isFull) await collectGarbage()
      isFull = compare(measure(), limits, isFull).isFull
      const took = performance.now() - start
      collectAt = performance.now() + (isFull ? Math.max(1_000, 10 * took) : 2 * took)
    }
    const check = (): void => {
      const used = measure()
      allowHeapGrowth(used.heap, Math.min(limits.heap, limits.total))
      const usage = compare(used, limits, isFull)
      isFull = usage.isFull && (isFull || used.heap >= (CRITICAL / SHARE) * limits.heap)
      if (usage.isFull && performance.now() >= collectAt) {
        collect().catch((error: unknown) => subscriber.error(error))
      }
      timer = setTimeout(check, delayAfter(usage))
      subscriber.next({ ...usage, isFull })
    }
    check()
    return () => clearTimeout(timer)
  })

/** Collects in small steps. `gc()` would stop a server with a large heap for long enough to cause an election. */
function collectGarbage(): Promise<unknown> {
  // Node.js warns that the function is experimental, which an operator cannot act on.
  const emitWarning = process.emitWarning.bind(process)
  process.emitWarning = () => undefined
  try {
    return measureMemory({ execution: 'eager' })
  } finally {
    process.emitWarning = emitWarning
  }
}
