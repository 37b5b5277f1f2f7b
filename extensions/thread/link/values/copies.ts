// Makes the objects that the codec gets in the place of the application's.
import { isInstance, isPlainObject, prototypeOf } from '../../../../lib/protocol/support/values.ts'
import { isReplay, withReplays } from '../../../../lib/results/iterators.ts'
import { refuse, type Place } from './place.ts'

export function define(copy: object, key: string, value: unknown): void {
  if (key !== '__proto__') return void Reflect.set(copy, key, value)
  Object.defineProperty(copy, key, { value, enumerable: true, writable: true, configurable: true })
}

export const isContainer = (value: object): boolean =>
  ArrayBuffer.isView(value) ||
  [Array, Map, Set, Date, ArrayBuffer].some((type) => isInstance<object>(value, type))

/** Whether the other thread can build the object itself, so that its `toJSON` does not stand for it. */
export const isOfBothThreads = (value: object): boolean =>
  isPlainObject(value) || isContainer(value) || isInstance(value, Error)

export function emptyCopyOf(value: object, hasJson: boolean, place: Place): object {
  if (Array.isArray(value)) return new Array<unknown>(value.length)
  if (ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer)) return value
  if (isInstance(value, Map)) return new Map()
  if (isInstance(value, Set)) return new Set()
  if (isInstance(value, Date)) return new Date(Date.prototype.getTime.call(value))
  if (isInstance(value, RegExp)) return new RegExp(value)
  if (isInstance(value, Error)) return new Error()
  // The content of some objects is not in their fields, as that of a promise.
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1)
  const hasFields = Object.keys(value).length > 0 && !isInstance(value, String)
  if (tag !== 'Object' && !hasFields && !hasJson && !isPlainObject(value))
    refuse(place, `an object of the class ${tag}`)
  return prototypeOf(value) === null ? (Object.create(null) as object) : {}
}

/** An iterator gives its items once, but a result can cross for its caller and for each stream. */
const replays = new WeakMap<object, object>()

export function itemsOf(iterator: object, place: Place): readonly unknown[] {
  if (!replays.has(iterator)) replays.set(iterator, withReplays(iterator) as object)
  const replay = replays.get(iterator)!
  return isReplay(replay) ? replay.toJSON() : refuse(place, 'an async iterator')
}
