// Turns a value into plain data for the codec, and patches that `putTogether` applies to the decoded copy.
import { types } from 'node:util'
import { NotReplicable } from '../../../../lib/codec/errors.ts'
import { lossOfClass } from '../../../../lib/codec/losses.ts'
import { messageOf } from '../../../../lib/protocol/errors.ts'
import { isTable } from '../../../../lib/protocol/support/tableMark.ts'
import { isInstance, isPlainObject, prototypeOf } from '../../../../lib/protocol/support/values.ts'
import { isIterator, isObject } from '../../../../lib/results/search.ts'
import { classesOf } from '../errors.ts'
import { define, emptyCopyOf, isContainer, isOfBothThreads, itemsOf } from './copies.ts'
import { inheritedMembers, isCarried, ownMembers, type Key, type Members } from './members.ts'
import type { Parts, Patch, Rules, Special } from './parts.ts'
import { inside, pathOf, refuse, type Place } from './place.ts'

const MAX_GETTERS = 2

/** Enumerable getters can make a value endless. */
const MAX_DEPTH = 100_000

/** The hidden objects that cross: so many for each value, and so many more for each of its other objects. */
const HIDDEN = { ofResult: 10_000, each: 16 }

/** These methods only describe their object, so their results cross, by these arguments. */
const CONVERSIONS = new Map<Key, readonly string[]>([
  ['toJSON', ['*']],
  ['toString', ['']],
  ['valueOf', ['']],
  [Symbol.toPrimitive, ['string', 'number', 'default']],
])

/** Node.js itself reads these getters. */
const HARMLESS = new Set<Key>(['name', 'message', 'stack'])

/** Stands for an inherited field that the copy gets as its own. */
const INHERITED: PropertyDescriptor = { get: () => undefined }

export const takeApart = (value: unknown, rules: Rules): Parts => new Taker(rules).take(value)

class Taker {
  readonly #copies = new Map<object, unknown>()
  readonly #patches = new Map<object, Patch>()
  readonly #specials = new Set<unknown>()
  readonly #classes = new Map<object | null, { members: Members; copy: object } | undefined>()
  /** Hidden parts come last, so that they take no room from others. Lists also need no stack. */
  readonly #work = { shown: [] as (() => void)[], hidden: [] as (() => void)[] }
  #room = HIDDEN.ofResult

  constructor(private readonly rules: Rules) {}

  take(value: unknown): Parts {
    const root = { value: undefined }
    const place = { key: 'result', depth: 0, isHidden: false, getters: 0 }
    this.#set(root, 'value', true, place, () => value)
    for (const work of this.#work.shown) work()
    for (const work of this.#work.hidden) work()
    return [root, [...this.#patches.values()], [...this.#specials] as Special[]]
  }

  #later({ isHidden }: Place, work: () => void): void {
    this.#work[isHidden ? 'hidden' : 'shown'].push(work)
  }

  #patch(target: object): Patch {
    if (!this.#patches.has(target)) this.#patches.set(target, { target, properties: [] })
    return this.#patches.get(target)!
  }

  #special(...special: Special): Special {
    this.#specials.add(special)
    return special
  }

  /** Returns the copy of a part, or what stands for it. */
  #part(place: Place, read: () => unknown): unknown {
    try {
      return this.#copy(read(), place)
    } catch (error) {
      const what = error instanceof NotReplicable ? error.reason : messageOf(error)
      if (place.isHidden) return this.#special('lost', pathOf(place), what)
      if (!this.rules.replacesUnfit) throw error
      return new Error(`this value cannot be sent: ${messageOf(error)}`)
    }
  }

  #copy(value: unknown, place: Place): unknown {
    if (typeof value === 'symbol') return this.#symbol(value) ?? refuse(place, 'a symbol')
    if (typeof value === 'function') {
      if (this.rules.refusesFunctions && !place.isHidden) refuse(place, 'a function')
      return this.#special('function', pathOf(place))
    }
    if (!isObject(value)) return value
    if (this.#copies.has(value)) return this.#copies.get(value)
    this.#room += place.isHidden ? -1 : HIDDEN.each
    if (this.#room < 0 || place.depth > MAX_DEPTH) refuse(place, 'so large an object')
    if (isIterator(value) && !place.isHidden) return this.#copy(itemsOf(value, place), place)
    // The rows of a table are plain data.
    if (isTable(value)) return value
    return this.#object(value, place)
  }

  #symbol(symbol: symbol): Special | undefined {
    const key = Symbol.keyFor(symbol)
    if (key !== undefined) return this.#special('registered', key)
    const name = symbol.description?.slice('Symbol.'.length) ?? ''
    return Reflect.get(Symbol, name) === symbol ? this.#special('well-known', name) : undefined
  }

  #object(value: object, place: Place): unknown {
    const own = ownMembers(value)
    const type = this.#classOf(value, place)
    const memberOf = (key: Key) => own.get(key) ?? type?.members.get(key)
    const converts = !(isPlainObject(value) && this.rules.refusesFunctions)
    const isConversion = (key: Key): boolean =>
      converts && CONVERSIONS.has(key) && typeof memberOf(key)?.value === 'function'
    const json = isConversion('toJSON') ? (value as { toJSON(): unknown }).toJSON() : value
    // The log and a client get such an object as its JSON, so a handler and a caller do too.
    const followsJson = json !== value && !isOfBothThreads(value)
    const hasFields = followsJson && isObject(json) && isPlainObject(json)
    if (followsJson && !hasFields) {
      this.#copies.set(value, this.#copy(json, inside(place, '0')))
      return this.#copies.get(value)
    }
    const shown = hasFields ? Object.keys(json) : []
    // A spread of a result must not reveal what its JSON hides, such as a password.
    const hides = hasFields
    const copy = emptyCopyOf(value, json !== value, place)
    this.#copies.set(value, copy)
    if (type !== undefined && !hides) this.#patch(copy).prototype = type.copy
    if (types.isProxy(value) && !Array.isArray(value)) this.#unnamed(copy, place).isProxy = true
    if (isInstance(value, Error)) {
      this.#patch(copy).classes = classesOf(value)
      for (const key of ['name', 'message']) if (!own.has(key)) own.set(key, INHERITED)
    }
    const isShown = (isPlainObject(copy) && json === value) || Array.isArray(copy)
    for (const key of CONVERSIONS.keys())
      if (isConversion(key) && !(hides && key === 'toJSON'))
        this.#convert(
          value,
          copy,
          json,
          own,
          inside(place, key, key !== 'toJSON' || isContainer(value)),
        )
    this.#later(place, () => {
      this.#fillContainer(value, copy, place)
      for (const key of shown)
        this.#set(copy, key, true, inside(place, key), () => Reflect.get(json as object, key))
      const isSet = (key: Key): boolean => hasFields && Object.hasOwn(copy, key)
      for (const [key, given] of own) {
        if (isConversion(key) || isSet(key)) continue
        const member = hides ? { ...given, enumerable: false } : given
        const isHidden = !isShown || !isCarried(copy, key, member.enumerable === true)
        this.#member(value, copy, key, member, inside(place, key, isHidden), json)
      }
      for (const [key, member] of type?.members ?? []) {
        const at = inside(place, key, true)
        if (member.get && !own.has(key) && !isSet(key) && this.#mayGet(value, at, json))
          this.#member(value, copy, key, INHERITED, at, json)
      }
    })
    return copy
  }

  /** All objects of a class share one prototype, whose methods and getters fail. */
  #classOf(value: object, place: Place) {
    const prototype = prototypeOf(value)
    if (this.#classes.has(prototype)) return this.#classes.get(prototype)
    const members = inheritedMembers(prototype)
    const type = members && { members, copy: {} }
    this.#classes.set(prototype, type)
    for (const [key, member] of members ?? []) {
      const [at, part] = [inside(place, key, true), member.value as unknown]
      if (key === 'constructor' && typeof part === 'function')
        this.#patch(type!.copy).properties.push([
          key,
          this.#special('class', part.name, type!.copy),
          false,
        ])
      else if (member.get) this.#set(type!.copy, key, false, at, () => refuse(at, 'a getter'))
      else this.#set(type!.copy, key, member.enumerable === true, at, () => part)
    }
    // So the codec refuses the copy like its original.
    const key = type && lossOfClass(value)?.key
    if (typeof key === 'string' && key.startsWith('#')) {
      const at = inside(place, key, true)
      this.#set(type!.copy, key, false, at, () => refuse(at, 'a private field'))
    }
    return type
  }

  /** A getter that `toJSON` shows has been called anyway. */
  #mayGet(value: object, { key, getters }: Place, json: unknown): boolean {
    if (key === Symbol.toStringTag || (HARMLESS.has(key) && isInstance(value, Error))) return true
    if (json !== value && isObject(json) && Object.hasOwn(json, key)) return true
    return getters < MAX_GETTERS
  }

  #member(
    value: object,
    copy: object,
    key: Key,
    member: PropertyDescriptor,
    place: Place,
    json: unknown,
  ): void {
    const isComputed = member.get !== undefined && place.isHidden
    const mayRead = !isComputed || this.#mayGet(value, place, json)
    const at = isComputed ? { ...place, getters: place.getters + 1 } : place
    const read = (): unknown => (mayRead ? Reflect.get(value, key) : refuse(place, 'a getter'))
    this.#set(copy, key, member.enumerable === true, at, read)
  }

  #set(copy: object, key: Key, isEnumerable: boolean, place: Place, read: () => unknown): void {
    const sentKey = typeof key === 'string' ? key : this.#symbol(key)
    if (sentKey === undefined) {
      this.#unnamed(copy, place.parent!).symbols.push(String(key))
      return
    }
    const isField = isCarried(copy, key, isEnumerable)
    const fill = (): void => {
      const part = this.#part(place, read)
      if (isField && !this.#specials.has(part)) define(copy, key, part)
      else {
        // So the rest of the object can still be encoded, as for a client.
        const isFunction =
          this.#specials.has(part) && (part as Special)[0] === 'function' && !Array.isArray(copy)
        this.#patch(copy).properties.push([sentKey, part, isEnumerable && !isFunction])
      }
    }
    // This keeps the order of the fields.
    if (isField) define(copy, key, undefined)
    if (place.isHidden) this.#later(place, fill)
    else fill()
  }

  #unnamed(copy: object, place: Place): NonNullable<Patch['unnamed']> {
    return (this.#patch(copy).unnamed ??= { path: pathOf(place), symbols: [] })
  }

  #fillContainer(value: object, copy: object, place: Place): void {
    const memberOf = (member: unknown): unknown => {
      const part = this.#part(inside(place, '0'), () => member)
      if (this.#specials.has(part)) this.#patch(copy).hasSpecialMembers = true
      return part
    }
    if (copy instanceof Set) for (const member of value as Set<unknown>) copy.add(memberOf(member))
    if (copy instanceof Map)
      for (const [key, item] of value as Map<unknown, unknown>)
        copy.set(memberOf(key), memberOf(item))
  }

  /** Lets the copy give the same JSON, text or number. */
  #convert(value: object, copy: object, json: unknown, own: Members, place: Place): void {
    const { key } = place
    const call = (hint: string): unknown =>
      key === 'toJSON'
        ? json
        : Reflect.apply(Reflect.get(value, key) as () => unknown, value, hint ? [hint] : [])
    this.#later(place, () => {
      const results = CONVERSIONS.get(key)!.map(
        (it) => [it, this.#part(place, () => call(it))] as const,
      )
      const method = this.#special('function', pathOf(place), Object.fromEntries(results))
      const sentKey = typeof key === 'string' ? key : this.#symbol(key)!
      // The codec must refuse a plain object with `toJSON`, and not send the fields that this hides.
      const isEnumerable = key === 'toJSON' && own.get(key)?.enumerable === true
      this.#patch(copy).properties.push([sentKey, method, isEnumerable])
    })
  }
}
