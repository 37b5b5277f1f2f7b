/** The memory of this process in bytes, by its container and its heap. `Infinity` in a browser. */
function memoryLimit(): number {
  const runtime = globalThis.process as Partial<NodeJS.Process> | undefined
  const heap = runtime?.getBuiltinModule?.('node:v8').getHeapStatistics().heap_size_limit
  // Buffers are not on the heap. Where a container limits the heap, it is about half as large again.
  return Math.min(runtime?.constrainedMemory?.() || Infinity, 1.5 * (heap || Infinity))
}

/** One part in this many of the memory goes to a slab. A node holds two for its proposals, and two for each peer that has led. */
export const SLAB_SHARE = 64

/** The usual size, or one part in `share` of the memory if that is less. */
export const withinMemory = (usual: number, share: number): number =>
  Math.min(usual, Math.floor(memoryLimit() / share))
