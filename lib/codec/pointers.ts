// msgpackr writes the same pointers, but holds several objects for each one of the state until it is done.
import { EXT, FORM } from './format.ts'
import { u32 } from './heads.ts'

const TARGET_BYTES = 6

/** V8 has no larger map. */
const MAX_ENTRIES = 2 ** 23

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
  #places = [new Map<object, number>()]
  /** The offsets of the objects that have a number, from 1 on. */
  readonly #targets: number[] = []

  /** A map that grows takes three times its memory for a moment. So each gets only `mapSize` entries, a power of two. */
  constructor(private readonly mapSize = MAX_ENTRIES) {}

  add(value: object, offset: number): void {
    if (this.#places.at(-1)!.size >= Math.min(this.mapSize, MAX_ENTRIES))
      this.#places.push(new Map())
    this.#places.at(-1)!.set(value, offset)
  }

  to(value: object): number[] | undefined {
    for (const places of this.#places) {
      let place = places.get(value)
      if (place === undefined) continue
      if (place >= 0) places.set(value, (place = -this.#targets.push(place)))
      return pointerTo(-place)
    }
    return undefined
  }

  /** Call it when the value is written. It frees the list of objects, unless `again` needs that. */
  end(): void {
    if (this.#targets.length === 0) this.#places = []
  }

  /** Gives the same pointers to another writer of the same value. */
  again(): Seen {
    const isWritten = new Uint8Array(this.#targets.length + 1)
    const numberOf = (value: object): number => {
      for (const places of this.#places) {
        const place = places.get(value)
        if (place !== undefined) return Math.max(0, -place)
      }
      return 0
    }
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
