import { msgpack, type Codec } from 'rxraft/client'
import type { Command, Result } from './types.ts'

/**
 * Encodes commands as `msgpack()` does, but a `Buffer` as plain bytes. The most common command takes a short cut, in a
 * quarter of the time: a `put` without condition and TTL, a key of up to 31 ASCII characters, and a
 * value of up to 255 bytes.
 */
export function commandCodec(): Codec<Command> {
  const any = msgpack<Command>()
  const pool = new Pool()
  return {
    encode: (command) => encodePut(command, pool) ?? any.encode(withPlainBytes(command)),
    decode: (bytes) => decodePut(bytes, 0, bytes.length) ?? any.decode(bytes),
    decodeWithin: (bytes, start, end) =>
      decodePut(bytes, start, end) ?? any.decode(bytes.subarray(start, end)),
  }
}

/** A value is only bytes, and clients in other languages get it in the standard form of MessagePack. */
function withPlainBytes<T>(part: T): T {
  if (Array.isArray(part)) return part.map(withPlainBytes) as T
  return part instanceof Uint8Array && part.constructor !== Uint8Array
    ? (new Uint8Array(part.buffer, part.byteOffset, part.length) as T)
    : part
}

/** Encodes results as MessagePack. A successful write is encoded as its version only. */
export function resultCodec(): Codec<Result> {
  const any = msgpack<Result | number>()
  const pool = new Pool()
  const decode = (bytes: Uint8Array): Result => {
    const result = any.decode(bytes)
    return typeof result === 'number' ? { ok: true, version: result } : result
  }
  return {
    encode: (result) => {
      const isPlain = result.ok && result.first === undefined && result.expired === undefined
      if (!isPlain) return any.encode(result)
      const { version } = result
      return version > 0xffff_ffff ? any.encode(version) : encodeUint32(version, pool)
    },
    decode,
    decodeWithin: (bytes, start, end) =>
      bytes[start] === UINT32 && end === start + 5
        ? { ok: true, version: readUint32(bytes, start + 1) }
        : decode(bytes.subarray(start, end)),
  }
}

// Type bytes of MessagePack.
const [ARRAY_OF_4, TEXT_OF_0, TEXT_OF_31, BYTES_8, NULL, UINT32] = [
  0x94, 0xa0, 0xbf, 0xc4, 0xc0, 0xce,
]

/** First bytes of a `put`: an array of four elements that begins with the string `put`. */
const PUT = Uint8Array.of(ARRAY_OF_4, TEXT_OF_0 + 3, ...new TextEncoder().encode('put'))

/** Returns `undefined` if the short cut does not apply. */
function encodePut(command: Command, pool: Pool): Uint8Array | undefined {
  if (command[0] !== 'put' || command.length !== 4) return undefined
  const [, key, value, condition] = command
  const { length } = key
  if (condition !== null || length > 31 || !(value instanceof Uint8Array)) return undefined
  if (value.length > 0xff) return undefined
  const bytes = pool.allocate(PUT.length + 1 + length + 2 + value.length + 1)
  let at = 0
  for (; at < PUT.length; at++) bytes[at] = PUT[at]!
  bytes[at++] = TEXT_OF_0 + length
  for (let i = 0; i < length; i++) {
    const unit = key.charCodeAt(i)
    if (unit > 0x7f) return undefined
    bytes[at++] = unit
  }
  bytes[at++] = BYTES_8
  bytes[at++] = value.length
  bytes.set(value, at)
  bytes[at + value.length] = NULL
  return bytes
}

/** One reusable array of character codes for each length of a key. */
const UNITS = Array.from({ length: 32 }, (_, length) => new Array<number>(length).fill(0))

/** Returns `undefined` if the short cut does not apply. */
function decodePut(bytes: Uint8Array, start: number, end: number): Command | undefined {
  let at = start
  for (let i = 0; i < PUT.length; i++) if (bytes[at++] !== PUT[i]) return undefined
  const text = bytes[at++]!
  if (text < TEXT_OF_0 || text > TEXT_OF_31) return undefined
  const length = text - TEXT_OF_0
  const units = UNITS[length]!
  for (let i = 0; i < length; i++) {
    const unit = bytes[at++]!
    if (unit > 0x7f) return undefined
    units[i] = unit
  }
  if (bytes[at++] !== BYTES_8) return undefined
  const from = at + 1
  const to = from + bytes[at]!
  // The bytes after `end` belong to another command.
  if (to + 1 !== end || bytes[to] !== NULL) return undefined
  const value = new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from)
  return ['put', String.fromCharCode.apply(null, units), value, null]
}

function encodeUint32(value: number, pool: Pool): Uint8Array {
  const bytes = pool.allocate(5)
  bytes[0] = UINT32
  bytes[1] = value >>> 24
  bytes[2] = value >>> 16
  bytes[3] = value >>> 8
  bytes[4] = value
  return bytes
}

function readUint32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  )
}

/** Cuts small arrays from a larger one, which is faster than allocating each. */
class Pool {
  #memory = new ArrayBuffer(0)
  #at = 0

  allocate(size: number): Uint8Array {
    if (this.#at + size > this.#memory.byteLength) {
      this.#memory = new ArrayBuffer(POOL_BYTES)
      this.#at = 0
    }
    this.#at += size
    return new Uint8Array(this.#memory, this.#at - size, size)
  }
}

const POOL_BYTES = 16 * 1024
