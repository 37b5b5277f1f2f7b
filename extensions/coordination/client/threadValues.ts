// Cloning turns a `Buffer` into a `Uint8Array`, and an object of a class into its visible fields. These functions keep a value whole.

/** A clone keeps the identity of objects within one message, so a list beside a value names its buffers and errors. */
export interface Marked {
  readonly buffers?: readonly Uint8Array[]
  readonly errors?: readonly (readonly [Error, fields: object])[]
}

/** For a decoded value, which has no cycles. */
export function buffersIn(value: unknown): Uint8Array[] {
  if (typeof value !== 'object' || value === null) return []
  if (ArrayBuffer.isView(value)) return Buffer.isBuffer(value) ? [value] : []
  const parts = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
  return (parts as unknown[]).flatMap(buffersIn)
}

export function restoreMarked({ buffers = [], errors = [] }: Marked): void {
  for (const [error, fields] of errors) Object.assign(error, fields)
  for (const bytes of buffers) Object.setPrototypeOf(bytes, Buffer.prototype as object)
}

/** The side of the thread, which cannot load the codec from a bundle. `lastOf` runs a stream, and `sendable` throws for data that a clone would lack, by the rules of `lib/codec/losses.ts`. */
export const THREAD_VALUES = `
const lastOf = async (work) => {
  const interop = work?.['@@observable'] ?? (Symbol.observable && work?.[Symbol.observable])
  let last
  if (typeof interop === 'function')
    await new Promise((complete, error) => interop.call(work).subscribe({ next: (it) => (last = it), error, complete }))
  else if (work?.[Symbol.asyncIterator] || work?.[Symbol.toStringTag] === 'Generator') for await (last of work);
  else return work
  return last
}
const CONTAINERS = [Array, Map, Set, Date, ArrayBuffer]
const ERROR_FIELDS = ['name', 'message', 'cause', 'stack']
const PLACE_OF_ERROR = /^(sourceURL|line|column|original(Line|Column))$/
const hasData = (field) => typeof field.value !== 'function'
const hidesData = (value, isContainer) => {
  const isError = value instanceof Error
  for (let of = Object.getPrototypeOf(value); of !== null && of !== Buffer.prototype; of = Object.getPrototypeOf(of)) {
    const source = Object.hasOwn(of, 'constructor') ? String(of.constructor) : ''
    if (/\\[native code]\\s*}$/.test(source)) break
    if (Object.entries(Object.getOwnPropertyDescriptors(of)).some(([key, it]) => hasData(it) && !(isError && ERROR_FIELDS.includes(key)))) return true
    if (/\\bthis\\.#[\\w$]+(?![\\w$(])/.test(source)) return true
  }
  if (ArrayBuffer.isView(value)) return false
  return Reflect.ownKeys(value).some((key) => {
    const field = Object.getOwnPropertyDescriptor(value, key)
    if (typeof key === 'symbol') return key !== Symbol.toStringTag && field.enumerable && hasData(field)
    if (isError) return !ERROR_FIELDS.includes(key) && (field.enumerable || (hasData(field) && !PLACE_OF_ERROR.test(key)))
    return isContainer ? field.enumerable && !Array.isArray(value) : !field.enumerable && hasData(field)
  })
}
const sendable = (name, value) => {
  const [buffers, errors] = [[], []]
  const copy = (it, path) => {
    if (typeof it !== 'object' || it === null) return it
    const isContainer = ArrayBuffer.isView(it) || CONTAINERS.some((kind) => it instanceof kind)
    const isPlain = [Object.prototype, null].includes(Object.getPrototypeOf(it))
    const json = !isContainer && !isPlain && typeof it.toJSON === 'function' ? it.toJSON() : it
    if (json !== it) return copy(json, path)
    const refuse = () => { throw new TypeError(path + ' is no plain data') }
    if (hidesData(it, isContainer || it instanceof RegExp)) refuse()
    if (Buffer.isBuffer(it)) return (buffers[buffers.length] = new Uint8Array(it))
    if (Array.isArray(it)) return Object.assign(new Array(it.length), copyFields(it, path))
    if (it instanceof Map) return new Map(copy([...it], path))
    if (it instanceof Set) return new Set(copy([...it], path))
    if (isContainer || it instanceof RegExp) return it
    if (it instanceof Error) {
      const fields = { name: it.name, message: it.message, cause: copy(it.cause, path + '.cause') }
      return (errors[errors.length] = [new Error(), fields])[0]
    }
    const isOpaque = Object.prototype.toString.call(it) !== '[object Object]' && Object.keys(it).length === 0
    return !isPlain && (isOpaque || it instanceof String) ? refuse() : copyFields(it, path)
  }
  const copyFields = (it, path) =>
    Object.fromEntries(Object.entries(it).map(([key, field]) => [key, copy(field, path + '.' + key)]))
  return { [name]: copy(value, name), buffers, errors }
}`
