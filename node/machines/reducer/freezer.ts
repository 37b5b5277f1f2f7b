import { readOnly } from '../../../lib/protocol/support/readOnly.ts'
import { isTable, TABLE } from '../../../lib/protocol/support/tableMark.ts'
import { isExactly, isPlainObject } from '../../../lib/protocol/support/values.ts'
import { isLoose } from './looseValues.ts'
import { isVector, VectorRoom } from './vectors.ts'

type Fields = Readonly<Record<string, unknown>>
type Collection = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>

/** Deeper values wait in a list, so that no state overflows the stack. */
const MAX_DEPTH = 256
/** A walk that is this deep may run in a cycle. */
const CYCLE_DEPTH = 32
/** To visit a smaller object again costs less than to remember it. */
const WORK_TO_REMEMBER = 64
const WORK_PER_STEP = 4096

/**
 * Freezes the states of one machine at any depth: plain objects, arrays, maps and sets. It visits only what differs from
 * the state before. Objects of classes stay as they are, with all that they hold.
 */
export class Freezer {
  /** A state has had a date, bytes or a vector that is not frozen. */
  hasLoose = false
  /** It is frozen throughout. `Object.isFrozen` cannot tell that, because an application may freeze the surface alone. */
  #last: unknown
  readonly #known = new WeakSet<object>()
  readonly #waiting: Iterator<unknown>[] = []
  #work = 0

  constructor(private readonly room = new VectorRoom()) {}

  /** Only a trial can then show that a command writes into a vector. */
  get hasLooseVectors(): boolean {
    return this.room.isSpent
  }

  freeze(state: unknown): void {
    if (state === this.#last) return
    this.#visit(state, this.#last, 0)
    while (this.#waiting.length > 0) this.#visitWaiting()
    this.#last = state
  }

  /** For a state that is new throughout. */
  *freezeInSteps(state: unknown): Generator<void, void> {
    this.forget()
    const others = new Freezer(this.room)
    others.#waiting.push([state].values())
    for (others.#visitWaiting(); others.#waiting.length > 0; others.#visitWaiting()) yield
    this.hasLoose ||= others.hasLoose
    this.#last = state
  }

  /** Leaves the last state to the garbage collector. */
  forget(): void {
    this.#last = undefined
  }

  #visitWaiting(): void {
    for (const end = this.#work + WORK_PER_STEP; this.#work < end; this.#work++) {
      const next = this.#waiting.at(-1)?.next()
      if (next === undefined) return
      if (next.done === true) this.#waiting.pop()
      else this.#visit(next.value, undefined, 0)
    }
  }

  #visit(value: unknown, before: unknown, depth: number): void {
    if (typeof value !== 'object' || value === null || value === before) return
    const wasFrozen = Object.isFrozen(value)
    if (wasFrozen && this.#known.has(value)) return
    if (depth === MAX_DEPTH) return void this.#waiting.push([value].values())
    const start = this.#work
    if (wasFrozen && depth >= CYCLE_DEPTH) this.#known.add(value)
    if (isPlainObject(value)) this.#visitFields(Object.freeze(value) as Fields, before, depth + 1)
    else if (isExactly(value, Array) && this.#canFreeze(value as readonly unknown[]))
      this.#visitItems(Object.freeze(value) as readonly unknown[], before, depth + 1)
    else if (isCollection(value)) this.#visitCollection(readOnly(value), before, depth + 1)
    else this.hasLoose ||= isTable(value) ? value[TABLE].looseRows > 0 : isLoose(value)
    if (wasFrozen && this.#work - start >= WORK_TO_REMEMBER) this.#known.add(value)
  }

  #canFreeze(list: readonly unknown[]): boolean {
    return !isVector(list) || this.room.take(list)
  }

  #visitFields(fields: Fields, before: unknown, depth: number): void {
    const hasOld = typeof before === 'object' && before !== null && isPlainObject(before)
    for (const name of Object.keys(fields)) {
      const field = fields[name]
      this.#work++
      if (typeof field === 'object')
        this.#visit(field, hasOld ? (before as Fields)[name] : undefined, depth)
    }
  }

  /** Follows the old items where some were added or removed. */
  #visitItems(list: readonly unknown[], before: unknown, depth: number): void {
    const old = Array.isArray(before) && isExactly(before, Array) ? itemsOf(before) : []
    if (this.#isDeferred(list.length, old.length) && list.length < MAX_DENSE)
      return void this.#waiting.push(list.values())
    const items = itemsOf(list)
    this.#work += items.length
    const atEnd = old.length - items.length
    for (let i = 0, shift = 0; (i = nextDifference(items, old, i, shift)) < items.length; i++) {
      const item = items[i]
      if (typeof item !== 'object' || item === old[i + shift]) continue
      if (item === old[i + shift + 1]) shift++
      else if (i + atEnd >= 0 && item === old[i + atEnd]) shift = atEnd
      else this.#visit(item, old[i + shift], depth)
    }
  }

  #visitCollection(items: Collection, before: unknown, depth: number): void {
    const old = isCollection(before) ? before : undefined
    if (this.#isDeferred(items.size, old?.size ?? 0))
      return void this.#waiting.push(items.keys(), items.values())
    this.#work += items.size
    const olds = old?.values()
    for (const [key, item] of items.entries()) {
      let former: unknown = olds?.next().value
      if (typeof key === 'object' && old?.has(key) !== true) this.#visit(key, undefined, depth)
      if (typeof item !== 'object' || item === former || item === key) continue
      former = (old as Partial<ReadonlyMap<unknown, unknown>> | undefined)?.get?.(key)
      this.#visit(item, former, depth)
    }
  }

  #isDeferred(size: number, oldSize: number): boolean {
    return oldSize === 0 && size > WORK_PER_STEP
  }
}

/** A longer array may consist of holes, as one with ids for indexes. */
const MAX_DENSE = 2 ** 24

/** Unlike `===` and `typeof`, `Object.is` does not fetch an object from memory to compare it with itself. */
function nextDifference(
  items: readonly unknown[],
  old: readonly unknown[],
  i: number,
  shift: number,
): number {
  const end = Math.min(items.length, old.length - shift)
  while (i < end && Object.is(items[i], old[i + shift])) i++
  return i
}

/** V8 copies a frozen array much faster than it reads its items. */
const itemsOf = (list: readonly unknown[]): readonly unknown[] =>
  list.length < MAX_DENSE ? [...list] : Object.values(list)

const isCollection = (value: unknown): value is Collection =>
  typeof value === 'object' && value !== null && (isExactly(value, Map) || isExactly(value, Set))

/** Freezes a value by itself. */
export function frozen<T>(value: T): T {
  new Freezer().freeze(value)
  return value
}
