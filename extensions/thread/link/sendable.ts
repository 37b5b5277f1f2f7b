// A command has taken effect when its result turns out not to fit the codec. So the result crosses as far as it can.
import { encode } from '../../../lib/codec/encode.ts'
import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { isInstance, isPlainObject } from '../../../lib/protocol/support/values.ts'
import { isReplay, withReplays } from '../../../lib/results/iterators.ts'
import { isIterator, isObject } from '../../../lib/results/search.ts'

/** An iterator gives its items once, but a result can cross for its caller and for each stream. */
const replays = new WeakMap<object, object>()

/** Returns a copy with an array for each iterator, without functions, and with the result of `onLost` for any other unfit part. */
export function sendable(root: unknown, onLost: (error: unknown) => unknown): unknown {
  const copies = new Map<object, object>()
  const visit = (value: unknown): unknown => {
    try {
      if (typeof value === 'symbol') throw new TypeError('a symbol cannot leave its thread')
      if (!isObject(value)) return typeof value === 'function' ? undefined : value
      return copies.get(value) ?? copy(value)
    } catch (error) {
      return onLost(error)
    }
  }
  // The copy is known before its parts, because a value can contain itself.
  const fill = <T extends object>(value: object, empty: T, add: (it: T) => void): T => {
    copies.set(value, empty)
    add(empty)
    return empty
  }
  const copy = (value: object): unknown => {
    if (isIterator(value)) return visit(itemsOf(value))
    if (Array.isArray(value))
      return fill<unknown[]>(value, [], (all) => value.forEach((it, i) => (all[i] = visit(it))))
    if (isInstance(value, Set))
      return fill(value, new Set(), (all) => value.forEach((it) => all.add(visit(it))))
    if (isInstance(value, Map))
      return fill(value, new Map(), (all) =>
        value.forEach((it, key) => all.set(visit(key), visit(it))),
      )
    if (isTable(value) || (!isPlainObject(value) && fits(value))) return value
    return fill<Record<string, unknown>>(value, { ...value }, (all) => {
      for (const name of Object.keys(all)) all[name] = visit(all[name])
    })
  }
  return visit(root)
}

function itemsOf(iterator: object): readonly unknown[] {
  if (!replays.has(iterator)) replays.set(iterator, withReplays(iterator) as object)
  const replay = replays.get(iterator)!
  if (isReplay(replay)) return replay.toJSON()
  throw new TypeError('an async iterator cannot leave its thread: return an array of its items')
}

/** Throws for an unfit object that has no fields to copy, such as a promise. */
function fits(value: object): boolean {
  try {
    encode(value, 'message', 'result')
    return true
  } catch (error) {
    if (Object.keys(value).length === 0) throw error
    return false
  }
}
