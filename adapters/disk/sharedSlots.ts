import { allocAligned } from './alignedBuffer.ts'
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
 * count shared memory, and the application's code never sees it. A call names its slot by a number: shared memory in a
 * message would cost more than all the rest of it.
 */
export class SharedSlots {
  readonly #slots: Uint8Array[] = []
  readonly #free: number[] = []

  /** `introduce` gives the thread the slot with the next number. */
  constructor(private introduce: (slot: Uint8Array) => void) {}

  /** Gives all slots to another thread. No call may be under way. */
  moveTo(introduce: (slot: Uint8Array) => void): this {
    this.introduce = introduce
    for (const slot of this.#slots) introduce(slot)
    return this
  }

  /** Returns the arguments for the thread, and what to call with its answer. */
  share(
    name: CallName,
    args: readonly unknown[],
    done: Done<unknown>,
  ): readonly [args: readonly unknown[], done: Done<unknown>] {
    if ((name !== 'read' && name !== 'write') || typeof args[1] === 'string') return [args, done]
    const [fd, bytes, offset, wanted, position] = args as Transfer
    const length = Math.min(wanted, SLOT_BYTES)
    const number = this.#free.pop() ?? this.#add()
    const slot = this.#slots[number]!
    if (name === 'write') slot.set(bytes.subarray(offset, offset + length))
    const finish: Done<unknown> = (error, count) => {
      if (name === 'read' && error === null) bytes.set(slot.subarray(0, count as number), offset)
      this.#free.push(number)
      done(error, count)
    }
    return [[fd, number, 0, length, position], finish]
  }

  #add(): number {
    const slot = allocAligned(SLOT_BYTES)
    this.introduce(slot)
    return this.#slots.push(slot) - 1
  }
}
