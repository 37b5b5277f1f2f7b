// Uses the nodes of `sorted-btree`, as `overwrite.ts` does.
import type { TreeKey } from './keys.ts'
import type { Tree } from './tree.ts'

interface Node {
  readonly keys: readonly TreeKey[]
  readonly values: readonly unknown[]
  readonly children?: readonly Node[]
  size(): number
}

/** Returns the key and the row at a position, without a walk over the rows before it. Only a B-tree can. */
export function entryAt(tree: Tree, position: number): readonly [TreeKey, unknown] | undefined {
  let node = (tree as { _root?: Node })._root
  let at = position
  while (node?.children !== undefined)
    node = node.children.find((child) => at < child.size() || ((at -= child.size()), false))
  return node && [node.keys[at]!, node.values[at]]
}
