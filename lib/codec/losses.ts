// The law of requests: the codec refuses an object whose data would not arrive.
import { isInstance, isPlainObject, prototypeOf } from '../protocol/support/values.ts'

/** What the bytes of an object would lack. Without `key`, that is the object itself. */
export interface Loss {
  readonly key?: PropertyKey
  readonly what: string
}

/** Browsers have none. */
const util = globalThis.process?.getBuiltinModule?.('node:util')

/** To look for named fields takes a copy of an array, and in a browser a string for each byte. */
const [MAX_ITEMS, MAX_BYTES] = [65_536, 1_024]

/** The codec writes their content, even if they have a `toJSON`. */
export const CONTAINERS = [Array, Map, Set, Date, ArrayBuffer]

const ERROR_FIELDS = ['name', 'message', 'cause', 'stack']

/** Firefox, Safari and Bun keep a part of the stack in these fields. */
const PLACE_OF_ERROR = /^(fileName|sourceURL|(line|column)(Number)?|original(Line|Column))$/

/** A quick test for the usual object, which has `count` enumerable fields. */
export const hasOnlyFields = (value: object, count: number): boolean =>
  Object.getOwnPropertyNames(value).length === count && !hasSymbols(value)

/** The same for an array without holes. */
export const hasOnlyItems = (items: readonly unknown[]): boolean =>
  items.length > MAX_ITEMS || (Object.values(items).length === items.length && !hasSymbols(items))

const hasSymbols = (value: object): boolean => Object.getOwnPropertySymbols(value).length > 0

/** Returns what the codec would leave out of an object that it writes without a `toJSON`. */
export function lossOf(value: object): Loss | undefined {
  // The codec refuses a promise as a whole, and async hooks give it fields under symbols.
  if (isInstance<object>(value, Promise) && Object.keys(value).length === 0) return undefined
  // Libraries keep their books under symbols that are not enumerable.
  for (const key of Object.getOwnPropertySymbols(value))
    if (
      key !== Symbol.toStringTag &&
      isEnumerable(value, key) &&
      hasData(Object.getOwnPropertyDescriptor(value, key))
    )
      return { key, what: 'a field with a symbol as its key' }
  const prototype = prototypeOf(value)
  const { loss, isContainer } = classOf(prototype)
  if (loss !== undefined) return loss
  const key = isContainer ? namedField(value) : hiddenField(value)
  if (key === undefined) return undefined
  return { key, what: isContainer ? 'an extra field' : 'a field that is not enumerable' }
}

/** What each object of its class loses. A result may hide other fields on purpose. */
export const lossOfClass = (value: object): Loss | undefined => classOf(prototypeOf(value)).loss

/** What a handler could tell from its copy, although no field is lost. */
export function changeOf(value: object): Loss | undefined {
  if (util?.types.isProxy(value)) return { what: 'a proxy' }
  const [key] = Object.getOwnPropertySymbols(value)
  if (key !== undefined) return { key, what: 'a field with a symbol as its key' }
  const isOfClass = !isPlainObject(value) && !isBuiltIn(prototypeOf(value)!)
  return isOfClass || (hasJson(value) && !isInstance(value, Date) && !ArrayBuffer.isView(value))
    ? { what: 'an object of a class' }
    : undefined
}

export const hasJson = (value: object): value is { readonly toJSON: () => unknown } =>
  'toJSON' in value && typeof value.toJSON === 'function'

const isEnumerable = (value: object, key: PropertyKey): boolean =>
  Object.prototype.propertyIsEnumerable.call(value, key)

function namedField(value: object): string | undefined {
  if (Array.isArray(value))
    return value.length > MAX_ITEMS ? undefined : Object.keys(value).find(isName)
  if (isInstance(value, String)) return undefined
  if (isInstance(value, Error)) return extraFieldOf(value)
  if (!ArrayBuffer.isView(value) || !('subarray' in value)) return Object.keys(value)[0]
  const bytes = value as Uint8Array
  const isBare = util ? util.isDeepStrictEqual(bytes, bareViewOf(bytes)) : bytes.length > MAX_BYTES
  return isBare ? undefined : Object.keys(bytes).find(isName)
}

/** Some are not enumerable, such as the `errors` of an `AggregateError`. */
const extraFieldOf = (error: Error): string | undefined =>
  Object.getOwnPropertyNames(error).find(
    (key) =>
      !ERROR_FIELDS.includes(key) &&
      (isEnumerable(error, key) ||
        (!PLACE_OF_ERROR.test(key) && hasData(Object.getOwnPropertyDescriptor(error, key)))),
  )

const bareViewOf = (bytes: Uint8Array): object =>
  Object.setPrototypeOf(bytes.subarray(), prototypeOf(bytes)) as object

const isName = (key: string): boolean => String(Number(key) >>> 0) !== key

const hiddenField = (value: object): string | undefined =>
  Object.getOwnPropertyNames(value).find(
    (key) => !isEnumerable(value, key) && hasData(Object.getOwnPropertyDescriptor(value, key)),
  )

const hasData = (field: PropertyDescriptor | undefined): boolean =>
  field !== undefined && typeof field.value !== 'function'

interface ClassFacts {
  /** What each of its objects loses. */
  readonly loss: Loss | undefined
  /** Whether the codec writes a content of its objects, and not their fields. */
  readonly isContainer: boolean
}

const NO_CLASS: ClassFacts = { loss: undefined, isContainer: false }

const classes = new WeakMap<object, ClassFacts>()

function classOf(prototype: object | null): ClassFacts {
  if (prototype === null) return NO_CLASS
  let facts = classes.get(prototype)
  if (facts !== undefined) return facts
  const parent = prototypeOf(prototype)
  const { loss, isContainer } = classOf(parent)
  facts = isBuiltIn(prototype)
    ? { loss: undefined, isContainer: parent !== null }
    : { loss: inheritedLoss(prototype, isContainer) ?? loss, isContainer }
  classes.set(prototype, facts)
  return facts
}

function inheritedLoss(prototype: object, isContainer: boolean): Loss | undefined {
  for (const [key, field] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (!hasData(field) || (isContainer && ERROR_FIELDS.includes(key))) continue
    // The copy of a result from a thread has a getter in the place of a private field.
    if (key.startsWith('#')) return { key, what: 'a private field' }
    return { key, what: field.get ? 'a getter of a class' : 'an inherited field' }
  }
  // Only the source of a class shows its private fields.
  const key = /\bthis\.(#[\w$]+)(?![\w$(])/.exec(sourceOf(prototype))?.[1]
  return key === undefined ? undefined : { key, what: 'a private field' }
}

const isBuiltIn = (prototype: object): boolean =>
  prototype === globalThis.Buffer?.prototype || /\[native code]\s*}$/.test(sourceOf(prototype))

function sourceOf(prototype: object): string {
  const type: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  return typeof type === 'function' ? Function.prototype.toString.call(type) : ''
}
