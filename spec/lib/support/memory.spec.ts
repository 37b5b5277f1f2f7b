import v8 from 'node:v8'
import { expect, it, onTestFinished, vi } from 'vitest'
import { heapBytes } from '../../../lib/support/memory.ts'

const MIB = 2 ** 20

it.each([
  { host: 'no limits', heap: 4_144, expected: 4_144 },
  { host: 'a container of 256 MiB', heap: 259, container: 256, expected: 128 },
  { host: 'a flag on Node.js 24', heap: 320, flags: '--max-old-space-size=128', expected: 128 },
  { host: 'Bun', heap: 184, bun: '1.5.0', expected: Infinity },
  { host: 'Bun in a container', heap: 184, bun: '1.5.0', container: 1_024, expected: 512 },
])('the heap with $host', ({ heap, container = 0, flags = '', bun, expected }) => {
  const statistics = { ...v8.getHeapStatistics(), heap_size_limit: heap * MIB }
  vi.spyOn(v8, 'getHeapStatistics').mockReturnValue(statistics)
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(container * MIB)
  vi.spyOn(process, 'versions', 'get').mockReturnValue({ ...process.versions, bun })
  vi.stubEnv('NODE_OPTIONS', flags)
  onTestFinished(() => void (vi.restoreAllMocks(), vi.unstubAllEnvs()))
  expect(heapBytes() / MIB).toBe(expected)
})
