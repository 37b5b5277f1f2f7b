import { compareKeys, type TreeKey } from './keys.ts'

/**
 * Stands in for the B-tree in a program that only receives tables, such as a client. It reads as fast, but a clone
 * copies all rows.
 */
export class SortedList<V> {
  constructor(
    private readonly keys: TreeKey[] = [],
    private readonly values: V[] = [],
  ) {}

  get size(): number {
    return this.keys.length
  }

  get(key: TreeKey): V | undefined {
    const at = this.#find(key)
    return this.#isAt(at, key) ? this.values[at] : undefined
  }

  set(key: TreeKey, value: V): void {
    const at = this.#find(key)
    const replaced = Number(this.#isAt(at, key))
    this.keys.splice(at, replaced, key)
    this.values.splice(at, replaced, value)
  }

  delete(key: TreeKey): void {
    const at = this.#find(key)
    if (!this.#isAt(at, key)) return
    this.keys.splice(at, 1)
    this.values.splice(at, 1)
  }

  clone(): SortedList<V> {
    return new SortedList([...this.keys], [...this.values])
  }

  *entries(lowest?: TreeKey): IterableIterator<[TreeKey, V]> {
    const first = lowest === undefined ? 0 : this.#find(lowest)
    for (let at = first; at < this.size; at++) yield [this.keys[at]!, this.values[at]!]
  }

  *entriesReversed(highest?: TreeKey): IterableIterator<[TreeKey, V]> {
    let at = highest === undefined ? this.size : this.#find(highest)
    if (highest === undefined || !this.#isAt(at, highest)) at--
    for (; at >= 0; at--) yield [this.keys[at]!, this.values[at]!]
  }

  /** Returns the position of the first key that is not less than this one. */
  #find(key: TreeKey): number {
    let [low, high] = [0, this.size]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareKeys(this.keys[middle]!, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  #isAt(at: number, key: TreeKey): boolean {
    return at < this.size && compareKeys(this.keys[at]!, key) === 0
  }
}
