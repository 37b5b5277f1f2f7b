// Cloning turns a `Buffer` into a `Uint8Array`, and an object of a class into its visible fields. These functions keep a value whole.

/** A clone keeps the identity of objects within one message, so a list beside a value names its buffers. */
export interface Marked {
  readonly buffers?: readonly Uint8Array[]
}

/** For a decoded value, which has no cycles. */
export function buffersIn(value: unknown): Uint8Array[] {
  if (typeof value !== 'object' || value === null) return []
  if (ArrayBuffer.isView(value)) return Buffer.isBuffer(value) ? [value] : []
  const parts = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
  return (parts as unknown[]).flatMap(buffersIn)
}

export function restoreBuffers({ buffers = [] }: Marked): void {
  for (const bytes of buffers) Object.setPrototypeOf(bytes, Buffer.prototype as object)
}

/** The side of the thread, which cannot load the codec from a bundle. `lastOf` runs a stream, and `sendable` throws for data that a clone would lack. */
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
const hidesData = (value) => {
  for (let of = Object.getPrototypeOf(value); of !== null && of !== Object.prototype; of = Object.getPrototypeOf(of)) {
    if (Object.values(Object.getOwnPropertyDescriptors(of)).some((it) => it.get || (it.enumerable && typeof it.value !== 'function'))) return true
    if (/\\.#[\\w$]/.test(String(of.constructor))) return true
  }
  return Reflect.ownKeys(value).length > Object.keys(value).length
}
const sendable = (name, value) => {
  const buffers = []
  const copy = (it, path) => {
    if (typeof it !== 'object' || it === null) return it
    if (Buffer.isBuffer(it)) return (buffers[buffers.length] = new Uint8Array(it))
    if (Array.isArray(it)) return Object.assign(new Array(it.length), copyFields(it, path))
    if (it instanceof Map) return new Map(copy([...it], path))
    if (it instanceof Set) return new Set(copy([...it], path))
    if (ArrayBuffer.isView(it) || [ArrayBuffer, Date, RegExp].some((kind) => it instanceof kind)) return it
    if (it instanceof Error && Object.keys(it).length === 0) return it
    if (typeof it.toJSON === 'function') return copy(it.toJSON(), path)
    if (Symbol.iterator in it || hidesData(it)) throw new TypeError(path + ' is no plain data')
    return copyFields(it, path)
  }
  const copyFields = (it, path) =>
    Object.fromEntries(Object.entries(it).map(([key, field]) => [key, copy(field, path + '.' + key)]))
  return { [name]: copy(value, name), buffers }
}`
