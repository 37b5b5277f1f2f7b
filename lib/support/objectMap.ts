/** V8 has no larger map. */
const MAX_ENTRIES = 2 ** 23

/** A map has one entry for so many bytes of the heap, and then takes 3 % of it. */
const HEAP_PER_ENTRY = 1024

/**
 * Notes something about every object of a state, in 28 bytes each. A single `Map` takes up to twice that, and three times
 * while it grows. So the entries are spread over several maps, each of a size that V8 fills completely.
 */
export class ObjectMap<V extends object | number> {
  readonly #maps = [new Map<object, V>()]
  readonly #mapSize: number

  constructor(heapLimit: number) {
    this.#mapSize = Math.min(MAX_ENTRIES, 2 ** Math.floor(Math.log2(heapLimit / HEAP_PER_ENTRY)))
  }

  get(key: object): V | undefined {
    for (const map of this.#maps) {
      const value = map.get(key)
      if (value !== undefined) return value
    }
    return undefined
  }

  /** For a key that it does not have. */
  add(key: object, value: V): void {
    if (this.#maps.at(-1)!.size >= this.#mapSize) this.#maps.push(new Map())
    this.#maps.at(-1)!.set(key, value)
  }

  /** For a key that it has. */
  replace(key: object, value: V): void {
    for (const map of this.#maps) if (map.has(key)) return void map.set(key, value)
  }

  /** In the order of adding, including what is added meanwhile. */
  *keys(): Generator<object> {
    for (const map of this.#maps) yield* map.keys()
  }

  clear(): void {
    this.#maps.splice(0, Infinity, new Map())
  }
}
