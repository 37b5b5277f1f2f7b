// msgpackr writes the same pointers, but holds several objects for each one of the state until it is done.
import { EXT, FORM } from './format.ts'
import { u32 } from './heads.ts'

const TARGET_BYTES = 6

/** Lets an object that occurs again in a state point to its first place. */
export class Pointers {
  /** Where each object begins in the bytes. */
  readonly #offsets = new Map<object, number>()
  /** By offset, the numbers of those that have occurred again. */
  readonly #numbers = new Map<number, number>()

  add(value: object, offset: number): void {
    this.#offsets.set(value, offset)
  }

  /** Returns the bytes of a pointer, if the object was added. */
  to(value: object): number[] | undefined {
    const offset = this.#offsets.get(value)
    if (offset === undefined) return undefined
    if (!this.#numbers.has(offset)) this.#numbers.set(offset, this.#numbers.size + 1)
    return [FORM.fix4, EXT.pointer, ...u32(this.#numbers.get(offset)!)]
  }

  /** Returns the bytes with a number before each object that has a pointer. */
  withTargets(bytes: Uint8Array): Uint8Array {
    if (this.#numbers.size === 0) return bytes
    const numbered = new Uint8Array(bytes.length + TARGET_BYTES * this.#numbers.size)
    let from = 0
    let shift = 0
    for (const offset of Float64Array.from(this.#numbers.keys()).sort()) {
      numbered.set(bytes.subarray(from, offset), from + shift)
      numbered.set([FORM.fix4, EXT.target, ...u32(this.#numbers.get(offset)!)], offset + shift)
      from = offset
      shift += TARGET_BYTES
    }
    numbered.set(bytes.subarray(from), from + shift)
    return numbered
  }
}
