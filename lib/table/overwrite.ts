// Uses the nodes of `sorted-btree`, which are no part of its API. So package.json pins its version.
import { compareKeys, type TreeKey } from './keys.ts'

interface Leaf {
  readonly constructor: new (keys: readonly TreeKey[], values: unknown[]) => Leaf
  readonly keys: readonly TreeKey[]
  readonly values: readonly unknown[]
  readonly children?: undefined
  /** Makes the library copy this node, and each below it, before a change. */
  isShared?: boolean
  /** For a key that the node lacks, returns its place XOR `failXor`. */
  indexOf(key: TreeKey, failXor: 0 | -1, compare: typeof compareKeys): number
}

interface Branch extends Pick<Leaf, 'keys' | 'isShared' | 'indexOf'> {
  readonly constructor: new (children: Node[], size: number, keys: readonly TreeKey[]) => Branch
  /** Each has its last key in `keys`. */
  readonly children: readonly Node[]
  size(): number
}

type Node = Leaf | Branch

/**
 * Gives a key of a B-tree a new value, and returns the old one. Changes nothing for a key that the tree lacks.
 * The library would search twice, copy the keys too, and mark 100 nodes beside the path, which are seldom in the cache.
 */
export function overwrite<V>(btree: object, key: TreeKey, value: V): V | undefined {
  const tree = btree as { _root: Node }
  const found: { before?: unknown } = { before: undefined }
  const root = copyPath(tree._root, key, value, found)
  if (root === undefined) return undefined
  root.isShared = true
  tree._root = root
  return found.before as V
}

function copyPath(
  node: Node,
  key: TreeKey,
  value: unknown,
  found: { before?: unknown },
): Node | undefined {
  if (node.children === undefined) {
    const at = node.indexOf(key, -1, compareKeys)
    if (at < 0) return undefined
    found.before = node.values[at]
    return new node.constructor(node.keys, node.values.with(at, value))
  }
  const at = node.indexOf(key, 0, compareKeys)
  const child = node.children[at] && copyPath(node.children[at], key, value, found)
  return child && new node.constructor(node.children.with(at, child), node.size(), node.keys)
}
