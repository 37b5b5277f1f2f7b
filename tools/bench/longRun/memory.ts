import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** In MB. */
export type Memory = Readonly<
  Record<'process' | 'peak' | 'live heap' | 'old' | 'young' | 'buffers', number>
>

/** Returns a function that samples this process. It forces no garbage collection, which would shrink the process. */
export function watchMemory(): () => Memory {
  let live = getHeapStatistics().used_heap_size
  new PerformanceObserver((list) => {
    const entries = list.getEntries() as { detail?: { kind?: number } }[]
    if (entries.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
      live = getHeapStatistics().used_heap_size
  }).observe({ type: 'gc' })
  return () => {
    const { rss, arrayBuffers } = process.memoryUsage()
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')!
    return {
      process: rss / 1e6,
      peak: (process.resourceUsage().maxRSS * 1024) / 1e6,
      'live heap': live / 1e6,
      old: (getHeapStatistics().total_physical_size - young.physical_space_size) / 1e6,
      young: young.physical_space_size / 1e6,
      buffers: arrayBuffers / 1e6,
    }
  }
}

/** The MB of heap and buffers that are in use. This shrinks the process, so call it last. */
export function liveMemory(): number {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  // Another thread frees the buffers of one collection, and the next one waits for it.
  collectGarbage()
  collectGarbage()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return (heapUsed + arrayBuffers) / 1e6
}
