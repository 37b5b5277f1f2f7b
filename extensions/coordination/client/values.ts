import { ConfigError, msgpack } from 'rxraft'

const MAX_VALUE_BYTES = 512 * 1024
/** A command takes no further value after this many bytes. So it stays below the default `maxCommandBytes`. */
export const BATCH_BYTES = 128 * 1024

const codec = msgpack<unknown>()
const UNDEFINED = new Uint8Array(0)

/** Encodes at once, so that a bad value fails its own call only, and later changes of it do not count. */
export function encodeValue(value: unknown): Uint8Array {
  if (value === undefined) return UNDEFINED
  const bytes = codec.encode(value)
  if (bytes.length <= MAX_VALUE_BYTES) return bytes
  throw new ConfigError('the size of the value', bytes.length, `at most ${MAX_VALUE_BYTES} bytes`)
}

/** The pool of Node.js saves an allocation outside the heap. */
const copyOf = (bytes: Uint8Array): Uint8Array =>
  globalThis.Buffer?.from(bytes) ?? new Uint8Array(bytes)

/** Decodes a copy: binary values are views, and on a server the bytes belong to the state. */
export const decodeValue = <T>(bytes: Uint8Array | undefined): T =>
  (bytes === undefined || bytes.length === 0 ? undefined : codec.decode(copyOf(bytes))) as T
