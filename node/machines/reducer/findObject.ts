import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { heapBytes } from '../../../lib/support/memory.ts'
import { ObjectMap } from '../../../lib/support/objectMap.ts'

let heapLimit: number | undefined

/** Searches a value at any depth. Returns the first object that `matches`, with a path such as `.carts.get("a")[0]`. */
export function findObject(
  root: unknown,
  matches: (value: object) => boolean,
  isObject = isAnyObject,
): { readonly value: object; readonly path: string } | undefined {
  if (!isObject(root)) return undefined
  // A map also iterates over what is added meanwhile, so it is the queue too.
  const parents = new ObjectMap<object>((heapLimit ??= heapBytes()))
  parents.add(root, root)
  for (const value of parents.keys()) {
    if (matches(value)) return { value, path: pathTo(value, parents) }
    for (const child of childrenOf(value)) {
      if (isObject(child) && parents.get(child) === undefined) parents.add(child, value)
    }
  }
  return undefined
}

const isAnyObject = (value: unknown): value is object => typeof value === 'object' && value !== null

function childrenOf(value: object): Iterable<unknown> {
  if (Array.isArray(value) || isInstance(value, Set)) return value as Iterable<unknown>
  if (isInstance<Map<unknown, unknown>>(value, Map)) return valuesAndKeysOf(value)
  // A table has checked and frozen its rows.
  if (isTable(value)) return []
  return ArrayBuffer.isView(value) ? [] : Object.values<unknown>(value as Record<string, unknown>)
}

function* valuesAndKeysOf(map: ReadonlyMap<unknown, unknown>): Generator<unknown> {
  yield* map.values()
  yield* map.keys()
}

/** The root is its own parent. */
function pathTo(value: object, parents: ObjectMap<object>): string {
  let path = ''
  for (let child = value; parents.get(child) !== child; child = parents.get(child)!) {
    path = stepTo(child, parents.get(child)!) + path
  }
  return path
}

function stepTo(child: object, parent: object): string {
  const at = [...childrenOf(parent)].indexOf(child)
  if (Array.isArray(parent) || isInstance(parent, Set)) return `[${at}]`
  if (!isInstance<Map<unknown, unknown>>(parent, Map)) {
    const key = Object.keys(parent)[at] ?? ''
    return /^[a-z_$][\w$]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`
  }
  if (at >= parent.size) return `.keys()[${at - parent.size}]`
  const key = [...parent.keys()][at]
  const isPrintable = typeof key === 'string' || typeof key === 'number'
  return isPrintable ? `.get(${JSON.stringify(key)})` : `.values()[${at}]`
}
