import type { TreeKey } from './keys.ts'
import { SortedList } from './sortedList.ts'

/** The part of `sorted-btree` that a table uses. Only a clone that no table has yet may be changed. */
export interface Tree<V = unknown> {
  readonly size: number
  get(key: TreeKey): V | undefined
  set(key: TreeKey, value: V): unknown
  delete(key: TreeKey): unknown
  clone(): Tree<V>
  /** From the first key that is not less than `lowest`. */
  entries(lowest?: TreeKey): IterableIterator<[TreeKey, V]>
  entriesReversed(highest?: TreeKey): IterableIterator<[TreeKey, V]>
}

/** `rxraft/table` leaves its B-tree here, for every copy of the package. So no other entry point has to load it. */
const CREATE_TREE: unique symbol = Symbol.for('rxraft.table.tree')

const registry = globalThis as { [CREATE_TREE]?: <V>() => Tree<V> }

export function registerTree(create: <V>() => Tree<V>): void {
  registry[CREATE_TREE] ??= create
}

/** Whether this program can make tables of its own. */
export const usesTables = (): boolean => registry[CREATE_TREE] !== undefined

export const createTree = <V>(): Tree<V> => registry[CREATE_TREE]?.<V>() ?? new SortedList<V>()
