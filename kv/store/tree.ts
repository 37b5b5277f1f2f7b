import sortedBtree from 'sorted-btree'
import { fromRanks, toRanks } from './keys.ts'

// The package is CommonJS: Node.js gives its exports as the default, and bundlers give the class.
const BTree = (sortedBtree as { default?: typeof sortedBtree }).default ?? sortedBtree

/** JavaScript compares strings much faster than `compareKeys` can, so the tree holds ranks. */
const compareRanks = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1)

/** An immutable map in the order of `compareKeys`. A changed tree shares most nodes with the old one. */
export class Tree<V> {
  readonly #map: sortedBtree<string, V>
  /** The run that created this tree, and so may change it in place: see `ApplyContext`. */
  readonly #run: object | undefined

  constructor(map = new BTree<string, V>(undefined, compareRanks), run?: object) {
    this.#map = map
    this.#run = run
  }

  get size(): number {
    return this.#map.size
  }

  get(key: string): V | undefined {
    return this.#map.get(toRanks(key))
  }

  with(key: string, value: V, run?: object): Tree<V> {
    const next = run !== undefined && run === this.#run ? this : new Tree(this.#map.clone(), run)
    next.#map.set(toRanks(key), value)
    return next
  }

  without(key: string): Tree<V> {
    return new Tree(this.#map.without(toRanks(key)))
  }

  /** Yields keys and values in order, from the first key that is not less than `start`. */
  *ascend(start = ''): Generator<{ readonly key: string; readonly value: V }, void> {
    for (const [ranks, value] of this.#map.entries(toRanks(start))) {
      yield { key: fromRanks(ranks), value }
    }
  }
}
