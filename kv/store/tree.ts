import { KeySearch } from './search.ts'

/**
 * An immutable sorted map: a B+ tree. `set` and `remove` return a new tree that shares all but
 * O(log n) nodes with the old one. All values are in leaves of the same depth. Each node except for
 * the root has `WIDTH / 2` to `WIDTH` children or values.
 */
export type Tree<V> = Node<V> | undefined

type Node<V> = Leaf<V> | Inner<V>

interface Leaf<V> {
  readonly keys: readonly string[]
  readonly values: readonly V[]
  readonly children: undefined
  readonly owner: Owner
}

/**
 * Identifies the batch that created a node. Until the batch ends, no one else can see the node, so
 * the batch may change it in place.
 */
export type Owner = object | undefined

interface Inner<V> {
  /**
   * `keys[i]` is a lower bound of the keys in `children[i]`, and greater than all keys in
   * `children[i - 1]`. Exception: the first child of a node may contain keys below `keys[0]` if
   * there is no child to its left.
   */
  readonly keys: readonly string[]
  readonly values: undefined
  readonly children: readonly Node<V>[]
  readonly owner: Owner
}

/** Maximum number of children or values of a node. */
export const WIDTH = 32

export interface Pair<V> {
  readonly key: string
  readonly value: V
}

/**
 * Position of a key in a tree, or where it would be inserted. Saves a second search when the key is
 * written after it was read.
 */
export interface TreePath<V> {
  readonly tree: Node<V>
  readonly key: string
  /** `undefined` if the tree does not contain the key. */
  readonly value: V | undefined
  readonly leaf: Leaf<V>
  /** Index of the last key in the leaf that is not greater than the key. */
  readonly at: number
}

export function find<V>(tree: Tree<V>, key: string): TreePath<V> {
  const root = tree ?? NOTHING
  const search = new KeySearch(key)
  let node: Node<V> = root
  while (node.children !== undefined) node = node.children[search.childIndex(node.keys)]!
  const at = search.floorIndex(node.keys)
  const value = node.keys[at] === key ? node.values[at] : undefined
  return { tree: root, key, value, leaf: node, at }
}

export const get = <V>(tree: Tree<V>, key: string): V | undefined => find(tree, key).value

/** Counts the keys. Visits each leaf, but no key. */
export const sizeOf = <V>(tree: Tree<V>): number =>
  tree?.children?.reduce((sum, child) => sum + sizeOf(child), 0) ?? tree?.keys.length ?? 0

export const set = <V>(tree: Tree<V>, key: string, value: V): Tree<V> =>
  setAt(find(tree, key), value)

/**
 * Sets the value at a path that {@link find} returned. With an `owner`, changes nodes in place if
 * the same owner created them.
 */
export function setAt<V>(path: TreePath<V>, value: V, owner?: Owner): Tree<V> {
  const { tree, key, leaf, at } = path
  // If the owner created a leaf, it also created all nodes above it.
  if (isOwnedBy(owner, leaf) && leaf.keys[at] === key) {
    replaceInPlace(leaf.values, at, value)
    return tree
  }
  const root = withValue(tree, path, value, owner)
  if (root.keys.length <= WIDTH) return root
  const [low, high] = split(root, owner)
  return inner([low.keys[0]!, high.keys[0]!], [low, high], owner)
}

/** Sets the value below a node. The result may have one child or value too many. */
function withValue<V>(
  node: Node<V>,
  path: TreePath<V>,
  value: V,
  owner: Owner,
  search = new KeySearch(path.key),
): Node<V> {
  const { keys } = node
  const { key, at } = path
  if (node.children === undefined) {
    if (keys[at] === key) return leaf(keys, replaced(node.values, at, value), owner)
    return leaf(inserted(keys, at + 1, key), inserted(node.values, at + 1, value), owner)
  }
  const on = search.childIndex(keys)
  return withChild(node, on, withValue(node.children[on]!, path, value, owner, search), owner)
}

/** Replaces a child. Splits it first if it has one child or value too many. */
function withChild<V>(node: Inner<V>, at: number, child: Node<V>, owner: Owner): Node<V> {
  const { keys, children } = node
  if (child.keys.length > WIDTH) {
    const [low, high] = split(child, owner)
    return inner(
      inserted(keys, at + 1, high.keys[0]!),
      inserted(replaced(children, at, low), at + 1, high),
      owner,
    )
  }
  if (!isOwnedBy(owner, node)) return inner(keys, replaced(children, at, child), owner)
  replaceInPlace(children, at, child)
  return node
}

const isOwnedBy = (owner: Owner, node: Node<unknown>): boolean =>
  owner !== undefined && node.owner === owner

/** The only function that changes an existing node. */
function replaceInPlace<T>(items: readonly T[], at: number, item: T): void {
  ;(items as T[])[at] = item
}

/** Returns the tree without the key, or the same tree if it does not contain the key. */
export function remove<V>(tree: Tree<V>, key: string): Tree<V> {
  if (tree === undefined) return undefined
  const root = removeFromNode(tree, key)
  if (root.keys.length === 0) return undefined
  return root.children?.length === 1 ? root.children[0] : root
}

/** Yields keys and values in order, starting at the first key that is not less than `start`. */
export function* ascend<V>(tree: Tree<V>, start = ''): Generator<Pair<V>, void> {
  const path: { readonly nodes: readonly Node<V>[]; next: number }[] = []
  let node: Tree<V> = tree
  let from = start
  let search = new KeySearch(start)
  while (node !== undefined) {
    if (node.children !== undefined) {
      const at = search.childIndex(node.keys)
      path.push({ nodes: node.children, next: at + 1 })
      node = node.children[at]
      continue
    }
    const { keys, values }: Leaf<V> = node
    const at = search.floorIndex(keys)
    for (let i = keys[at] === from ? at : at + 1; i < keys.length; i++) {
      yield { key: keys[i]!, value: values[i]! }
    }
    from = ''
    search = new KeySearch(from)
    while (path.length > 0 && path.at(-1)!.next === path.at(-1)!.nodes.length) path.pop()
    const level = path.at(-1)
    node = level?.nodes[level.next++]
  }
}

/** Creates a leaf. It must be the only one with these `values`, and may share the `keys`. */
const leaf = <V>(keys: readonly string[], values: readonly V[], owner?: Owner): Leaf<V> => ({
  keys,
  values,
  children: undefined,
  owner,
})

/**
 * Creates an inner node. It must be the only one with these `children`, and may share the `keys`.
 */
const inner = <V>(
  keys: readonly string[],
  children: readonly Node<V>[],
  owner?: Owner,
): Inner<V> => ({
  keys,
  values: undefined,
  children,
  owner,
})

const NOTHING: Leaf<never> = leaf([], [])

/** Removes a key below a node. The result may have one child or value too few. */
function removeFromNode<V>(node: Node<V>, key: string, search = new KeySearch(key)): Node<V> {
  const { keys } = node
  if (node.children !== undefined) {
    const at = search.childIndex(keys)
    const before = node.children[at]!
    const child = removeFromNode(before, key, search)
    if (child === before) return node
    const children = replaced(node.children, at, child)
    const isFew = child.keys.length < WIDTH / 2 && children.length > 1
    return isFew ? rebalance(keys, children, Math.max(0, at - 1)) : inner(keys, children)
  }
  const at = search.floorIndex(keys)
  if (keys[at] !== key) return node
  return leaf(without(keys, at), without(node.values, at))
}

/**
 * Merges the child at `at` with the next one, or divides their contents evenly if they are too
 * large for one.
 */
function rebalance<V>(keys: readonly string[], children: readonly Node<V>[], at: number): Node<V> {
  const whole = merge(children[at]!, children[at + 1]!)
  if (whole.keys.length <= WIDTH) {
    return inner(without(keys, at + 1), replaced(without(children, at + 1), at, whole))
  }
  const [low, high] = split(whole)
  return inner(
    replaced(keys, at + 1, high.keys[0]!),
    replaced(replaced(children, at, low), at + 1, high),
  )
}

function merge<V>(low: Node<V>, high: Node<V>): Node<V> {
  const keys = [...low.keys, ...high.keys]
  return low.children === undefined || high.children === undefined
    ? leaf(keys, [...low.values!, ...high.values!])
    : inner(keys, [...low.children, ...high.children])
}

function split<V>({ keys, values, children }: Node<V>, owner?: Owner): readonly [Node<V>, Node<V>] {
  const half = keys.length >>> 1
  const [low, high] = [keys.slice(0, half), keys.slice(half)]
  return children === undefined
    ? [leaf(low, values.slice(0, half), owner), leaf(high, values.slice(half), owner)]
    : [inner(low, children.slice(0, half), owner), inner(high, children.slice(half), owner)]
}

function replaced<T>(items: readonly T[], at: number, item: T): readonly T[] {
  const copy = items.slice()
  copy[at] = item
  return copy
}

function inserted<T>(items: readonly T[], at: number, item: T): readonly T[] {
  return items.toSpliced(at, 0, item)
}

function without<T>(items: readonly T[], at: number): readonly T[] {
  return items.toSpliced(at, 1)
}
