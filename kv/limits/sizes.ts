import { totalmem } from 'node:os'
import { containerBytes, heapLimit } from 'rxraft/internal'

const MIB = 2 ** 20

/** Defaults for the log and the changes. A part is left out where its usual default fits. */
export interface Sizes {
  readonly node: {
    readonly snapshotEntries?: number
    readonly snapshotBytes?: number
    readonly snapshotTailBytes?: number
    readonly slabBytes?: number
    readonly maxUncommittedBytes?: number
  }
  readonly tcp: { readonly slabBytes?: number }
  readonly file: { readonly segmentSize?: number }
  readonly changes: { readonly changes?: number; readonly bytes?: number }
}

/** Bytes of JavaScript's heap, and of the heap together with buffers. Large values are in buffers. */
interface Memory {
  readonly heap: number
  readonly total: number
}

/** The sizes follow this share of the memory, so that they fit into the room that a full server has left. */
const SHARE = 0.45

export const memoryForSizes = (maxMemory: number | undefined): Memory => ({
  heap: Math.floor(SHARE * heapLimit()),
  total: maxMemory ?? Math.floor(SHARE * Math.min(totalmem(), containerBytes())),
})

/** Shrinks what a server keeps besides its keys. Under a small limit, that alone would fill it for good. */
export function sizesWithin(
  { heap, total }: Memory,
  maxDisk = Infinity,
  maxMemory = Infinity,
): Sizes {
  const memory = Math.min(heap, total)
  const space = Math.min(total, maxDisk)
  // A server holds one slab for each peer, and two for its own proposals.
  const slabs = below('slabBytes', total / 32, 64 * MIB)
  return {
    tcp: slabs,
    node: {
      ...slabs,
      // An entry in a batch of its own takes about 250 bytes of the heap.
      ...below('snapshotEntries', memory / 800, 1_000_000),
      // By default the log grows with the state, and would take more than half of a limit.
      ...(Math.min(maxDisk, maxMemory) < Infinity && { snapshotBytes: 64 * MIB }),
      ...below('snapshotBytes', space / 8, 64 * MIB),
      ...below('snapshotTailBytes', Math.min(memory, space) / 48, 16 * MIB),
      ...below('maxUncommittedBytes', space / 8, 64 * MIB),
    },
    file: below('segmentSize', space / 32, 16 * MIB),
    changes: {
      ...below('changes', memory / 5_000, 100_000),
      ...below('bytes', total / 16, 64 * MIB),
    },
  }
}

const below = <Name extends string>(name: Name, size: number, usual: number) =>
  (size < usual ? { [name]: Math.floor(size) } : {}) as Partial<Record<Name, number>>
