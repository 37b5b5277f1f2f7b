/** The memory of this process in bytes, by its container and its heap. `Infinity` in a browser. */
function memoryLimit(): number {
  const runtime = globalThis.process as Partial<NodeJS.Process> | undefined
  const heap = runtime?.getBuiltinModule?.('node:v8').getHeapStatistics().heap_size_limit
  // Buffers are not on the heap. Where a container limits the heap, it is about half as large again.
  return Math.min(runtime?.constrainedMemory?.() || Infinity, 1.5 * (heap || Infinity))
}

/** The bytes that lasting objects can take in this thread. `Infinity` in a browser. */
export function heapBytes(): number {
  const runtime = globalThis.process as Partial<NodeJS.Process> | undefined
  // V8 takes 256 MiB or more, whatever the container has, and the rest of the process needs memory too.
  const container = (runtime?.constrainedMemory?.() || Infinity) / 2
  // The heap of Bun has no limit, and its figure grows with the heap.
  if (runtime?.getBuiltinModule === undefined || runtime.versions?.['bun']) return container
  // V8's figure includes the space for young objects: 48 MiB on Node.js 20, and 192 MiB on 24.
  const whole = runtime.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit
  const flags = [runtime.env?.['NODE_OPTIONS'], ...(runtime.execArgv ?? [])].join(' ')
  const mebibytes =
    Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]) ||
    runtime.getBuiltinModule('node:worker_threads').resourceLimits?.maxOldGenerationSizeMb
  return Math.min(container, whole || Infinity, (mebibytes || Infinity) * 2 ** 20)
}

/** One part in this many of the memory goes to a slab. A node holds two for its proposals, and two for each peer that has led. */
export const SLAB_SHARE = 64

/** The usual size, or one part in `share` of the memory if that is less. */
export const withinMemory = (usual: number, share: number): number =>
  Math.min(usual, Math.floor(memoryLimit() / share))
