import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

const MIB = 2 ** 20

/** A smaller heap may grow by this much between two full garbage collections. */
const HEADROOM = 64 * MIB

/** Under a lower limit, garbage would take too much of it. */
const MIN_LIMIT = 8 * HEADROOM

/** Returns 0 where V8 should decide. */
export const growingPercent = (heap: number, limit: number): number =>
  heap < HEADROOM && limit >= MIN_LIMIT ? 100 * Math.floor(HEADROOM / heap) : 0

let current = 0

/**
 * V8 counts new buffers as growth of the heap. With a small heap and large values, it would collect all garbage
 * several times a second.
 */
export function allowHeapGrowth(limit: number): void {
  const old = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith('new_'))
  const heap = old.reduce((sum, space) => sum + space.space_used_size, 0)
  const percent = growingPercent(heap, limit)
  if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`)
  current = percent
}
