// msgpackr writes the same pointers, but holds several objects for each one of the state until it is done.
import { ObjectMap } from '../support/objectMap.ts'
import { EXT, FORM } from './format.ts'
import { u32 } from './heads.ts'

const TARGET_BYTES = 6

/** What the writer of a state knows about the objects that it has met. */
export interface Seen {
  /** `offset` is where the object begins in the bytes. */
  add(value: object, offset: number): void
  /** Returns the bytes of a pointer, if the object was added. */
  to(value: object): number[] | undefined
}

const pointerTo = (number: number): number[] => [FORM.fix4, EXT.pointer, ...u32(number)]

/** Lets an object that occurs again in a state point to its first place. */
export class Pointers implements Seen {
  /** The offset of each object, or minus its number once it has occurred again. */
  readonly #places: ObjectMap<number>
  /** The offsets of the objects that have a number, from 1 on. */
  readonly #targets: number[] = []

  constructor(heapLimit = Infinity) {
    this.#places = new ObjectMap(heapLimit)
  }

  add(value: object, offset: number): void {
    this.#places.add(value, offset)
  }

  to(value: object): number[] | undefined {
    let place = this.#places.get(value)
    if (place === undefined) return undefined
    if (place >= 0) this.#places.replace(value, (place = -this.#targets.push(place)))
    return pointerTo(-place)
  }

  /** Call it when the value is written. It frees the list of objects, unless `again` needs that. */
  end(): void {
    if (this.#targets.length === 0) this.#places.clear()
  }

  /** Gives the same pointers to another writer of the same value. */
  again(): Seen {
    const isWritten = new Uint8Array(this.#targets.length + 1)
    const numberOf = (value: object): number => Math.max(0, -(this.#places.get(value) ?? 0))
    return {
      add: (value) => void (isWritten[numberOf(value)] = 1),
      to(value) {
        const number = numberOf(value)
        return number > 0 && isWritten[number] === 1 ? pointerTo(number) : undefined
      },
    }
  }

  /** What `numbering` adds. */
  get addedBytes(): number {
    return TARGET_BYTES * this.#targets.length
  }

  /** Returns a function that gets the written bytes in their order, and puts a number before each object that has a pointer. */
  numbering(): (bytes: Uint8Array) => Uint8Array {
    const offsets = this.#targets
    const order = Uint32Array.from(offsets, (_, i) => i).sort((a, b) => offsets[a]! - offsets[b]!)
    let [start, next] = [0, 0]
    return (bytes) => {
      const [base, first] = [start, next]
      start += bytes.length
      while (next < order.length && offsets[order[next]!]! < start) next++
      if (next === first) return bytes
      const numbered = new Uint8Array(bytes.length + TARGET_BYTES * (next - first))
      let [from, shift] = [0, 0]
      for (const i of order.subarray(first, next)) {
        const offset = offsets[i]! - base
        numbered.set(bytes.subarray(from, offset), from + shift)
        numbered.set([FORM.fix4, EXT.target, ...u32(i + 1)], offset + shift)
        from = offset
        shift += TARGET_BYTES
      }
      numbered.set(bytes.subarray(from), from + shift)
      return numbered
    }
  }
}
