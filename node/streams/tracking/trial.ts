import { isTable, TABLE } from '../../../lib/protocol/support/tableMark.ts'
import { isExactly, isPlainObject, prototypeOf } from '../../../lib/protocol/support/values.ts'
import { isReplay } from '../../../lib/results/iterators.ts'
import { isIterator, isObject } from '../../../lib/results/search.ts'
import { isOfClass } from '../../../lib/support/copyState.ts'
import { LAST, toKey, type TreeKey } from '../../../lib/table/keys.ts'
import { entriesIn } from '../../../lib/table/ranges.ts'
import { isSameRow } from '../../../lib/table/sameRow.ts'
import { SCAN, type Scan } from '../../../lib/table/scans.ts'
import { isPromise } from '../../machines/durable/tasks.ts'
import { ABSENT, type Place, type Watch } from './places.ts'

/** Bounds the memory of a reader. After so many reads, it depends on the whole of each collection that it looks into. */
const MAX_READS = 256

/** A deeper result may contain itself. */
const MAX_DEPTH = 100

const MUTATORS: readonly PropertyKey[] = ['set', 'add', 'delete', 'clear']

type Method = (...values: unknown[]) => unknown

/**
 * Runs `read` on proxies of the state, and lets the reader watch what it has read. Returns `undefined` if that cannot be
 * tracked, or if the run does not give `result`, which is that of the real state. Its own result goes nowhere.
 */
export function watchReads<R>(
  root: Place<R>,
  reader: R,
  read: (state: unknown) => unknown,
  result: unknown,
): readonly Watch<R>[] | undefined {
  if (isPromise(result)) return undefined
  const trial = new Trial(reader)
  // The copy has no spare capacity.
  if (trial.run(root, read, result)) return trial.watches.slice()
  for (const watch of trial.watches) watch.delete(reader)
  return undefined
}

/** Each trial has new proxies, so that no cache of the application hides a read. */
class Trial<R> {
  readonly watches: Watch<R>[] = []
  /** A proxy that outlives its trial only passes reads on. */
  #isOpen = true
  #isTrackable = true
  #reads = 0
  readonly #proxies = new Map<Place<R> | undefined, unknown>()
  readonly #places = new Map<unknown, Place<R>>()
  /** The run has got these values, and not looked into them. It may have compared them, or used them as keys. */
  readonly #unopened = new Set<Place<R>>()

  constructor(private readonly reader: R) {}

  run(root: Place<R>, read: (state: unknown) => unknown, result: unknown): boolean {
    try {
      return this.#agrees(result, read(this.#visit(root)), 0) && this.#isTrackable
    } catch {
      return false
    } finally {
      for (const place of this.#unopened) this.#watchWhole(place)
      this.#isOpen = false
    }
  }

  #visit(place: Place<R>): unknown {
    const { value, kind } = place
    const seen = kind === 'leaf' ? value : this.#proxyOf(place)
    this.#proxies.set(place, seen)
    this.#unopened.add(place)
    if (kind !== 'leaf') this.#places.set(seen, place)
    // These can change inside.
    else if (typeof value === 'function' || (isObject(value) && isOfClass(value)))
      this.#isTrackable = false
    return seen
  }

  #watchWhole(place: Place<R>): void {
    if (this.#isOpen && !place.has(this.reader)) this.watches.push(place.add(this.reader))
  }

  /** Counts a look into a value, and returns whether it needs a watch of its own. */
  #looksInto(place: Place<R>): boolean {
    if (!this.#isOpen || place.has(this.reader)) return false
    this.#unopened.delete(place)
    if (++this.#reads > MAX_READS) this.#watchWhole(place)
    return this.#reads <= MAX_READS
  }

  /** Returns what the run gets in place of `real`, the value at this key. */
  #child(place: Place<R>, key: unknown, real: unknown): unknown {
    const known = place.knownChild(key)
    if (!this.#proxies.has(known) && !this.#looksInto(place)) return real
    const seen = this.#proxies.has(known) ? this.#proxies.get(known) : this.#visit(place.child(key))
    return seen === ABSENT ? real : seen
  }

  #proxyOf(place: Place<R>): object {
    const [real, { kind }] = [place.value as object, place]
    const refuse = (): boolean => (this.#isTrackable = false)
    const get = (_: object, name: PropertyKey): unknown => {
      const member = this.#attempt((): unknown => Reflect.get(real, name))
      if (kind === 'fields' || (kind === 'table' && name === 'size'))
        return this.#child(place, name, member)
      if (typeof member !== 'function' || name === 'constructor')
        return (this.#watchWhole(place), member)
      if (MUTATORS.includes(name)) return refuse
      return (...given: unknown[]) => {
        const values = given.map((value) => this.#unwrap(value))
        const result = this.#attempt(() => (member as Method).apply(real, values))
        return this.#afterCall(place, name, values[0], result)
      }
    }
    // A frozen target would forbid proxies for its fields.
    return new Proxy(Object.create(prototypeOf(real)) as object, {
      get,
      has: (target, name) => {
        if (kind === 'fields' && name !== TABLE) get(target, name)
        return name in real
      },
      ownKeys: () => (this.#watchWhole(place), Reflect.ownKeys(real)),
      getOwnPropertyDescriptor: (target, name) => {
        const [value, found] = [get(target, name), Reflect.getOwnPropertyDescriptor(real, name)]
        return found && { value, enumerable: found.enumerable!, writable: true, configurable: true }
      },
      set: refuse,
      defineProperty: refuse,
      deleteProperty: refuse,
      preventExtensions: refuse,
    })
  }

  /** A query can catch the error of a read, which has left no watch. */
  #attempt(read: () => unknown): unknown {
    try {
      return read()
    } catch (error) {
      this.#isTrackable = false
      throw error
    }
  }

  #afterCall(place: Place<R>, method: PropertyKey, key: unknown, result: unknown): unknown {
    if (method !== 'get' && method !== 'has') {
      const scan = (result as { readonly [SCAN]?: Scan } | undefined)?.[SCAN]
      if (scan === undefined) this.#watchWhole(place)
      else
        this.#watchRange(
          place,
          scan.order.method === 'range' ? undefined : scan.order.index,
          ...endsOf(scan),
        )
    } else if (place.kind === 'table') this.#watchRange(place, undefined, toKey(key))
    else if (method === 'get') return this.#child(place, key, result)
    else this.#child(place, key, result)
    return result
  }

  #watchRange(place: Place<R>, index: string | undefined, low: TreeKey, high = low): void {
    if (this.#looksInto(place)) this.watches.push(place.addRange(this.reader, index, low, high))
  }

  /** A value that is passed on or returned counts whole. */
  #unwrap(value: unknown): unknown {
    const place = this.#places.get(value)
    if (place === undefined) return value
    this.#watchWhole(place)
    return place.value
  }

  #agrees(real: unknown, tried: unknown, depth: number): boolean {
    if (Object.is(real, tried) || Object.is(real, this.#unwrap(tried))) return true
    if (!isObject(real) || !isObject(tried) || depth > MAX_DEPTH) return false
    if (isReplay(real) && isIterator(tried)) {
      // A generator reads only when it is asked for items.
      const next = () => (tried as Iterator<unknown>).next()
      return (
        real.toJSON().every((item) => this.#agrees(item, next().value, depth + 1)) &&
        next().done === true
      )
    }
    const [a, b] = [itemsOf(real), itemsOf(tried)]
    if (a === undefined || b === undefined) return isSameRow(real, tried)
    return a.length === b.length && a.every((item, i) => this.#agrees(item, b[i], depth + 1))
  }
}

/** A full page ends at the row after it, by which `pageOf` knows that there are more. */
function endsOf({ tree, span }: Scan): [low: TreeKey, high: TreeKey] {
  const ends: [TreeKey, TreeKey] = [span.low?.key ?? -Infinity, span.high?.key ?? LAST]
  if (span.limit >= tree.size) return ends
  let count = 0
  for (const [key] of entriesIn(tree, { ...span, limit: span.limit + 1 }))
    if (count++ === span.limit) ends[span.reverse ? 0 : 1] = key
  return ends
}

function itemsOf(value: object): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value as unknown[]
  if (isTable(value)) return undefined
  if (isPlainObject(value)) return Object.entries(value)
  return isExactly(value, Map) || isExactly(value, Set) ? [...(value as Set<unknown>)] : undefined
}
