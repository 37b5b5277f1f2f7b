import { isInstance, prototypeOf } from '../protocol/support/values.ts'
import { ARRAY_BUFFER, BINARY, DATA_VIEW } from './format.ts'

/**
 * Returns the number of the class of a binary value: see `BINARY`. Subclasses count as their base class. Returns -1 for
 * an unknown class.
 */
export function kindOfBinary(value: ArrayBufferView | ArrayBuffer): number {
  if (!ArrayBuffer.isView(value)) return ARRAY_BUFFER
  if (value instanceof Uint8Array) return BINARY.indexOf(Uint8Array)
  const kind = BINARY.findIndex((type) => isInstance<object>(value, type))
  return kind < 0 && isInstance(value, DataView) ? DATA_VIEW : kind
}

/** Returns the bytes of a binary value, with little-endian numbers. */
export function encodeBinary(value: ArrayBufferView | ArrayBuffer, kind: number): Uint8Array {
  // To ask a small array for its `buffer` moves it out of the heap, which is slow.
  if (prototypeOf(value) === Uint8Array.prototype) return value as Uint8Array
  const bytes = ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value, 0, value.byteLength)
  return toLittleEndian(bytes, kind)
}

/** Creates a binary value with memory of its own. */
export function decodeBinary(kind: number, bytes: Uint8Array): ArrayBufferView | ArrayBuffer {
  const copy = new Uint8Array(toLittleEndian(bytes, kind))
  // To ask a small array for its `buffer` moves it out of the heap, where it takes more memory.
  if (BINARY[kind] === Uint8Array) return copy
  const { buffer } = copy
  if (kind === ARRAY_BUFFER) return buffer
  if (kind === DATA_VIEW) return new DataView(buffer)
  const Kind = BINARY[kind]
  if (Kind === undefined) throw new TypeError(`unknown class ${kind} of a binary value`)
  return new Kind(buffer)
}

/** A handler may call the methods of a `Buffer`, so the codec keeps that class. A browser has none. */
export const isBuffer = (value: object): boolean => globalThis.Buffer?.isBuffer(value) === true

/** Creates a `Buffer` with memory of its own. */
export function decodeBuffer(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes)
  return globalThis.Buffer?.from(copy.buffer) ?? copy
}

const isLittleEndian = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1

function toLittleEndian(bytes: Uint8Array, kind: number): Uint8Array {
  const size = BINARY[kind]?.BYTES_PER_ELEMENT ?? 1
  return isLittleEndian || size === 1 ? bytes : swapBytes(bytes, size)
}

/** Reverses the bytes of each number of `size` bytes. */
export const swapBytes = (bytes: Uint8Array, size: number): Uint8Array =>
  bytes.map((_, i) => bytes[i - (i % size) + size - 1 - (i % size)]!)
