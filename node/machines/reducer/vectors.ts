// V8 triples the memory of fractions when it freezes their array, so a state that fits its heap might no longer open.
import { heapBytes } from '../../../lib/support/memory.ts'

const MIN_VECTOR = 64

/** Whether this is a long array of numbers that would grow if it were frozen. */
export function isVector(list: readonly unknown[]): boolean {
  if (list.length < MIN_VECTOR) return false
  let hasFraction = false
  for (let i = 0; i < list.length; i++) {
    // With `list[i]`, V8 would box the fractions too, once this line has seen other kinds of arrays.
    const item = list.at(i)
    if (typeof item !== 'number') return false
    hasFraction ||= (item | 0) !== item
  }
  return hasFraction && !Object.isFrozen(list)
}

const BYTES_PER_BOX = 16
const BYTES_PER_LOOK = 2 ** 20
/** V8 copies a frozen array slowly, so a handler would take longer for this one than for a trial. */
const MAX_FROZEN = 65_536
const SHARE_OF_HEAP = 1 / 4

let limit: number | undefined

const usedBytes = (): number =>
  globalThis.process?.getBuiltinModule?.('node:v8').getHeapStatistics().used_heap_size ?? 0

/** Grants memory for frozen vectors, until one is too long, or they would fill a quarter of the heap together with all else. */
export class VectorRoom {
  isSpent = false
  #sinceLook = 0

  take({ length }: readonly unknown[]): boolean {
    this.isSpent ||= length > MAX_FROZEN
    this.#sinceLook += length * BYTES_PER_BOX
    if (!this.isSpent && this.#sinceLook >= BYTES_PER_LOOK) {
      this.isSpent = usedBytes() + this.#sinceLook > SHARE_OF_HEAP * (limit ??= heapBytes())
      this.#sinceLook = 0
    }
    return !this.isSpent
  }
}
