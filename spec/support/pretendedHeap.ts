import v8 from 'node:v8'
import vm from 'node:vm'
import { setImmediate } from 'node:timers/promises'
import { onTestFinished, vi } from 'vitest'
import { commandMemory } from '../../lib/codec/heap.ts'
import { clientMemory } from '../../lib/support/clientMemory.ts'

const MIB = 2 ** 20

/** Nodes that start in this test see a heap of 100 MiB, of which `alive()` are in use, beside `buffers()`. `spec/e2e/fullHeap` has real ones. */
export function pretendHeap(alive: () => number, buffers = () => 0): void {
  // A process sets these limits at their first use, and later specs share the process.
  clientMemory()
  commandMemory()
  const [space] = v8.getHeapSpaceStatistics().filter((it) => it.space_name === 'old_space')
  const statistics = v8.getHeapStatistics()
  const flags = [...process.execArgv, '--max-old-space-size=100']
  const spies = [
    vi.spyOn(process, 'execArgv', 'get').mockReturnValue(flags),
    vi
      .spyOn(v8, 'getHeapStatistics')
      .mockImplementation(() => ({ ...statistics, external_memory: buffers() * MIB })),
    vi
      .spyOn(v8, 'getHeapSpaceStatistics')
      .mockImplementation(() => [{ ...space!, space_used_size: alive() * MIB }]),
    vi.spyOn(vm, 'measureMemory').mockImplementation(() => setImmediate({} as never)),
  ]
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
}
