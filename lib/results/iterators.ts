// An iterator gives its items once, but a result can have many readers: callers, retries, subscribers and snapshots.
import { isExactly, isPlainObject } from '../protocol/support/values.ts'
import { contains, hasIterator, isIterator, isObject, partsOf } from './search.ts'

/** An endless generator must not block its server for ever. */
const MAX_ITEMS = 2_000_000

/** The items that an iterator has given so far. */
class Tape {
  readonly items: unknown[] = []
  #source: Iterator<unknown> | undefined
  #failure: { readonly error: unknown } | undefined

  constructor(source: Iterator<unknown>) {
    this.#source = source
  }

  /** Reads up to this item, and returns whether it exists. Each reader gets the error of the iterator. */
  has(at: number): boolean {
    try {
      while (this.#source !== undefined && at >= this.items.length) {
        const step = this.#source.next()
        if (step.done === true) this.#source = undefined
        else this.items.push(withReplays(step.value))
      }
    } catch (error) {
      this.#source = undefined
      this.#failure = { error }
    }
    if (at >= this.items.length && this.#failure !== undefined) throw this.#failure.error
    return at < this.items.length
  }
}

type Copy = (item: unknown) => unknown

const asItIs: Copy = (item) => item

/** Has the helpers of iterators, such as `toArray`, where the runtime has them. */
const BaseIterator = /* @__PURE__ */ Object.assign(function () {}, {
  prototype: Object.getPrototypeOf(Object.getPrototypeOf([].values())) as object,
}) as unknown as new () => object

/** Stands in for an iterator of a result. The codec and JSON write it as an array. */
export class Replay extends BaseIterator implements IterableIterator<unknown> {
  readonly #tape: Tape
  readonly #copy: Copy
  #at: number

  constructor(tape: Tape, copy = asItIs, at = 0) {
    super()
    this.#tape = tape
    this.#copy = copy
    this.#at = at
  }

  next(): IteratorResult<unknown> {
    if (!this.#tape.has(this.#at)) return { done: true, value: undefined }
    const item = this.#tape.items[this.#at++]
    return { done: false, value: this.#copy(rewound(item, this.#copy)) }
  }

  return(value?: unknown): IteratorResult<unknown> {
    return { done: true, value }
  }

  /** A loop or a spread uses nothing up, so readers that share one result all get its items. */
  [Symbol.iterator](): Replay {
    return new Replay(this.#tape, this.#copy, this.#at)
  }

  rewound(copy: Copy): Replay {
    return new Replay(this.#tape, copy)
  }

  /** Returns all items, or `undefined` if there are more than `limit`. */
  itemsUpTo(limit: number): readonly unknown[] | undefined {
    return this.#tape.has(limit) ? undefined : this.#tape.items
  }

  toJSON(): readonly unknown[] {
    const items = this.itemsUpTo(MAX_ITEMS)
    if (items !== undefined) return items
    throw new TypeError(
      `a result has an iterator with over ${MAX_ITEMS} items: return fewer, as with the \`limit\` of a range`,
    )
  }
}

export const isReplay = (value: object): value is Replay => value instanceof Replay

/** Whether this iterator gives its items only once. */
export const isSingleUse = (value: object): boolean => isIterator(value) && !isReplay(value)

/** Returns the value with a `Replay` in place of each iterator. It reads no item yet. */
export const withReplays = (value: unknown): unknown =>
  replaced(value, (part) =>
    isSingleUse(part) && Symbol.iterator in part
      ? new Replay(new Tape(part as IterableIterator<unknown>))
      : undefined,
  )

/** Returns the value for another reader, whose iterators begin at their first items. */
export const rewound = (value: unknown, copy = asItIs): unknown =>
  replaced(value, (part) => (isReplay(part) ? part.rewound(copy) : undefined))

/**
 * Like `withReplays`, but reads all items at once, while the state is that of the query. Throws what an iterator throws.
 * Returns a value without iterators as it is.
 */
export function withItems(value: unknown): unknown {
  if (!hasIterator(value)) return value
  const made = withReplays(value)
  if (!contains(made, isSingleUse, (part) => (isReplay(part) ? part.toJSON() : partsOf(part))))
    return made
  throw new TypeError(
    'a result has an async iterator, or an iterator in a Set or an object of a class: return an array of its items',
  )
}

/** The walk recurses, so it must end before the stack does. */
const MAX_DEPTH = 100

/** Copies only the objects, arrays and maps that lead to a replaced part, because the others may belong to the state. */
function replaced(root: unknown, replace: (part: object) => object | undefined): unknown {
  if (!hasIterator(root)) return root
  const known = new Map<object, unknown>()
  const visit = (value: unknown, depth: number): unknown => {
    if (!isObject(value) || depth > MAX_DEPTH) return value
    if (!known.has(value)) {
      // A value that contains itself finds this.
      known.set(value, value)
      known.set(value, replace(value) ?? mapParts(value, (part) => visit(part, depth + 1)))
    }
    return known.get(value)
  }
  return visit(root, 0)
}

function mapParts(value: object, change: Copy): object {
  const isMap = isExactly(value, Map)
  if (!isMap && !Array.isArray(value) && !isPlainObject(value)) return value
  const before = isMap ? [...(value as Map<unknown, unknown>)] : Object.entries(value)
  const after = before.map(([key, part]) => [key, change(part)] as const)
  if (after.every(([, part], i) => Object.is(part, before[i]![1]))) return value
  if (isMap) return new Map(after)
  const fields = Object.fromEntries(after) as object
  return Array.isArray(value) ? Object.assign(value.slice(), fields) : fields
}
