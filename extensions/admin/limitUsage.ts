import { getHeapStatistics } from 'node:v8'
import type { NodeTools } from 'rxraft'

/** Bytes of memory or of disk space that a server uses, and from how many on it is full. */
export interface Usage {
  readonly used: number
  readonly limit: number
  readonly isFull: boolean
}

export interface MemoryUsage extends Usage {
  /** Which limit is nearest. `flag` is `--max-memory`. */
  readonly kind?: 'heap' | 'container' | 'flag'
  /** The server has warned with `memory-high`. `used` cannot tell that, because it includes garbage. */
  readonly isHigh?: boolean
}

/** What a server uses of its limits. `disk` is `null` if it has no limit. */
export interface LimitUsage {
  readonly memory: MemoryUsage
  readonly disk: Usage | null
}

/** The limits that an application enforces. */
export interface MeasuredLimits {
  usage(): LimitUsage
}

/** The figures of a node's watch. A node without one, as in Bun, has only those of its heap. */
export function memoryUsageOf(tools: Pick<NodeTools, 'memory'> | undefined): MemoryUsage {
  const watched = tools?.memory()
  if (watched === undefined) {
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics()
    return { used, limit, isFull: false, isHigh: false, kind: 'heap' }
  }
  const { used, limit, isFull, isHigh, kind } = watched
  return { used, limit, isFull, isHigh, kind }
}
