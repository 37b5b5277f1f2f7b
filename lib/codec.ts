import { Arena } from './protocol/support/arena.ts'
import { decode } from './codec/decode.ts'
import { encode } from './codec/encode.ts'
import { encodeState } from './codec/encodeState.ts'
import type { Purpose } from './codec/format.ts'
import { COMMAND, QUERY } from './codec/request.ts'

export { NotReplicable, Undecodable } from './codec/errors.ts'

/** Turns commands into the bytes that are stored and sent, and back. */
export interface Codec<T> {
  encode(value: T): Uint8Array
  decode(bytes: Uint8Array): T
  /** Decodes the bytes from `start` to `end` without creating a view of them. Default: `decode` with a view. */
  decodeWithin?(bytes: Uint8Array, start: number, end: number): T
}

/** Returns a function that decodes a range of a batch. */
export function rangeDecoder<T>(codec: Codec<T>): Required<Codec<T>>['decodeWithin'] {
  if (codec.decodeWithin !== undefined) {
    return (bytes, start, end) => codec.decodeWithin!(bytes, start, end)
  }
  const view = createViews()
  return (bytes, start, end) => codec.decode(view(bytes, start, end))
}

/** Like `subarray`, but faster for many views of the same bytes: it reads `buffer` and `byteOffset` only once. */
function createViews(): (bytes: Uint8Array, start: number, end: number) => Uint8Array {
  let seen: Uint8Array = new Uint8Array(0)
  let { buffer, byteOffset } = seen
  return (bytes, start, end) => {
    if (bytes !== seen) ({ buffer, byteOffset } = seen = bytes)
    return new Uint8Array(buffer, byteOffset + start, end - start)
  }
}

/**
 * The default codec: MessagePack, by msgpackr, for plain data, with dates, maps, sets and binary values. It arrives equal. For other values
 * `encode` throws `NotReplicable`, with the path to the value.
 *
 * Decoded binary values are views of the memory of the log. Copy what you keep, because one view keeps up to 64 MiB in
 * memory. For details, see docs/reference/codec.md.
 */
export const msgpack = <T>(): Codec<T> =>
  Object.defineProperty(
    codecOf<T>('command', (value) => encode(value, 'command', 'command', COMMAND)),
    DEFAULT,
    { value: true },
  )

/** Not enumerable, so a codec that spreads the default one does not count as that. */
const DEFAULT = /* @__PURE__ */ Symbol.for('rxraft.defaultCodec')

/** Whether commands are plain data. Only a codec of the application knows what its commands are. */
export const isDefaultCodec = (codec: object): boolean => DEFAULT in codec

/** For messages between client and server. Errors call the value `name`. */
export const message = <T>(name: string): Codec<T> =>
  codecOf<T>('message', (value) => encode(value, 'message', name))

/** For messages of a client, which have the limits of a command. */
export const request = <T>(name: string): Codec<T> =>
  codecOf<T>('message', (value) => encode(value, 'message', name, QUERY))

/** For snapshots. Encodes every state; functions in it become `undefined`. */
export const structuredCodec = (): Codec<unknown> => codecOf('state', encodeState)

function codecOf<T>(purpose: Purpose, toBytes: (value: T) => Uint8Array): Codec<T> {
  const codec: Codec<T> = {
    encode: (value) => keep(toBytes(value)),
    decode: (bytes) => decode(bytes, 0, bytes.length, purpose) as T,
  }
  // Not enumerable: a program that spreads this codec and replaces `decode` must not keep the old `decodeWithin`.
  return Object.defineProperty(codec, 'decodeWithin', {
    value: (bytes: Uint8Array, start: number, end: number) => decode(bytes, start, end, purpose),
  })
}

const arena = new Arena(16 * 1024)

/** Copies bytes to memory that began as zeros, so that even their `buffer` holds no other data of the process. */
function keep(bytes: Uint8Array): Uint8Array {
  arena.reserve(bytes.length)
  arena.add(bytes)
  return arena.take()
}

/**
 * For commands that are bytes already. `apply` gets views of the memory of the log: do not change them, and copy what
 * you keep, because one view keeps up to 64 MiB in memory.
 */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (value) => value,
}
