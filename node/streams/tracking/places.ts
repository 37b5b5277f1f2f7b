import { isTable, type MarkedTable } from '../../../lib/protocol/support/tableMark.ts'
import { isExactly, isPlainObject } from '../../../lib/protocol/support/values.ts'
import { pairOf } from '../../../lib/table/indexes.ts'
import { fieldsOf } from '../../../lib/table/indexNames.ts'
import { compareKeys, type TreeKey } from '../../../lib/table/keys.ts'
import { currentTrees } from '../../../lib/table/tree.ts'
import { Intervals } from './intervals.ts'

/** Something that a reader depends on. A `Set` of readers is one. */
export interface Watch<R> {
  delete(reader: R): unknown
}

/** The value at a key that does not exist. */
export const ABSENT = Symbol('absent')

/** With more changed rows, all readers of a table wake. */
const MAX_CHANGES = 4096

export type Kind = 'table' | 'fields' | 'map' | 'set' | 'leaf'

function kindOf(value: unknown): Kind {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return 'leaf'
  if (isTable(value)) return 'table'
  if (isPlainObject(value)) return 'fields'
  return isExactly(value, Map) ? 'map' : isExactly(value, Set) ? 'set' : 'leaf'
}

/** A path into the state, with its latest value. It exists while a reader depends on it, or on something below it. */
export class Place<R> implements Watch<R> {
  kind: Kind
  /** The readers of the whole value. */
  readonly #readers = new Set<R>()
  #children: Map<unknown, Place<R>> | undefined
  /** The readers of rows, by index. `undefined` is the order of the keys. */
  #ranges: Map<string | undefined, Intervals<R>> | undefined

  constructor(
    public value: unknown,
    private readonly parent?: Place<R>,
    private readonly key?: unknown,
  ) {
    this.kind = kindOf(value)
  }

  /** A field, a key of a map or set, or the size of a table. */
  child(key: unknown): Place<R> {
    const children = (this.#children ??= new Map<unknown, Place<R>>())
    if (!children.has(key)) children.set(key, new Place(this.#valueAt(key), this, key))
    return children.get(key)!
  }

  knownChild(key: unknown): Place<R> | undefined {
    return this.#children?.get(key)
  }

  has(reader: R): boolean {
    return this.#readers.has(reader)
  }

  add(reader: R): Watch<R> {
    this.#readers.add(reader)
    return this
  }

  delete(reader: R): void {
    this.#readers.delete(reader)
    this.#prune()
  }

  addRange(reader: R, index: string | undefined, low: TreeKey, high: TreeKey): Watch<R> {
    const ranges = this.#ranges?.get(index) ?? new Intervals<R>()
    ;(this.#ranges ??= new Map()).set(index, ranges)
    const range = ranges.add(low, high, reader)
    return {
      delete: () => {
        ranges.delete(range)
        if (ranges.isEmpty) this.#ranges!.delete(index)
        this.#prune()
      },
    }
  }

  /** Takes the next value, and adds the readers whose results it may change. The caller must delete their watches. */
  advance(next: unknown, woken: Set<R>): void {
    const { value: before, kind } = this
    if (Object.is(before, next)) return
    this.value = next
    this.kind = kindOf(next)
    try {
      if (kind !== this.kind || !this.#compareRows(before, woken)) return this.#collectAll(woken)
      for (const reader of this.#readers) woken.add(reader)
      this.#children?.forEach((child, key) => child.advance(this.#valueAt(key), woken))
    } catch {
      // A getter has thrown, or an index that was built late cannot take a row. The query gets that error itself.
      this.#collectAll(woken)
    }
  }

  #valueAt(key: unknown): unknown {
    if (this.kind === 'fields') {
      const fields = this.value as Record<string, unknown>
      return Object.hasOwn(fields, key as string) ? fields[key as string] : ABSENT
    }
    const map = this.value as ReadonlyMap<unknown, unknown>
    if (this.kind === 'table') return map.size
    return map.has(key) ? this.kind === 'set' || map.get(key) : ABSENT
  }

  /** Returns false if it cannot tell what has changed. */
  #compareRows(old: unknown, woken: Set<R>): boolean {
    if (!this.#ranges?.size) return true
    // Only the versions of one table share this list.
    if ((old as MarkedTable).indexes !== (this.value as MarkedTable).indexes) return false
    const changes = currentTrees().changes?.(old, this.value, MAX_CHANGES)
    if (changes === undefined) return false
    for (const [index, ranges] of this.#ranges) {
      const fields = index === undefined ? undefined : fieldsOf(index)
      for (const { key, before, after } of changes) {
        const from = fields === undefined ? key : pairOf(fields, key, before)
        const to = fields && pairOf(fields, key, after)
        if (from !== undefined) ranges.collect(from, woken)
        // Most changes leave a row at its place in an index.
        if (to !== undefined && (from === undefined || compareKeys(from, to) !== 0))
          ranges.collect(to, woken)
      }
    }
    return true
  }

  #collectAll(woken: Set<R>): void {
    for (const reader of this.#readers) woken.add(reader)
    this.#ranges?.forEach((ranges) => ranges.collectAll(woken))
    this.#children?.forEach((child) => child.#collectAll(woken))
  }

  #prune(): void {
    if (!this.parent || this.#readers.size || this.#children?.size || this.#ranges?.size) return
    this.parent.#children!.delete(this.key)
    this.parent.#prune()
  }
}
