import { allocShared } from './alignedBuffer.ts'
import type { CallName, Done } from './calls.ts'

/** The most that one call reads or writes. Untouched pages cost no memory. */
const SLOT_BYTES = 4 << 20

type Transfer = readonly [
  fd: number,
  bytes: Uint8Array,
  offset: number,
  length: number,
  position: number,
]

/**
 * The memory through which a thread reads and writes. It is used again and again, because the garbage collector does not
 * count shared memory, and the application's code never sees it.
 */
export class SharedSlots {
  readonly #free = [allocShared(SLOT_BYTES)]

  /** Returns the arguments for the thread, and what to call with its answer. */
  share(
    name: CallName,
    args: readonly unknown[],
    done: Done<unknown>,
  ): readonly [args: readonly unknown[], done: Done<unknown>] {
    if ((name !== 'read' && name !== 'write') || typeof args[1] === 'string') return [args, done]
    const [fd, bytes, offset, wanted, position] = args as Transfer
    const length = Math.min(wanted, SLOT_BYTES)
    const slot = this.#free.pop() ?? allocShared(SLOT_BYTES)
    if (name === 'write') slot.set(bytes.subarray(offset, offset + length))
    const finish: Done<unknown> = (error, count) => {
      if (name === 'read' && error === null) bytes.set(slot.subarray(0, count as number), offset)
      this.#free.push(slot)
      done(error, count)
    }
    return [[fd, slot, 0, length, position], finish]
  }
}
