// A server refuses new requests by its own heap. Entries of a log have no limit, so servers with different heaps never differ.
import type { Codec } from '../codec.ts'
import { heapBytes } from '../support/memory.ts'
import { limit, MAX_MEMORY } from './memory.ts'

/** The state needs the heap too, and a schema, `apply` and each subscriber have a copy of a command. */
const SHARE = 8

const REMEDY =
  ', or give every server more memory: the limit follows its heap (--max-old-space-size) and its container'

let known: number | undefined

/** The memory that a new command may take in this thread, once it is decoded. */
export const commandMemory = (): number =>
  (known ??= Math.min(MAX_MEMORY, Math.floor(heapBytes() / SHARE)))

/** Calls `run` with `commandMemory` as the limit of the default codec, which an application's codec may call. */
export function withinHeap<A, R>(run: (value: A) => R, value: A): R {
  const { memory, remedy } = limit
  limit.memory = commandMemory()
  limit.remedy = limit.memory < MAX_MEMORY ? REMEDY : ''
  try {
    return run(value)
  } finally {
    limit.memory = memory
    limit.remedy = remedy
  }
}

/** The codec for commands on their way into the log. */
export function forNewCommands<C>(codec: Codec<C>): Codec<C> {
  const encode = (command: C): Uint8Array => codec.encode(command)
  return {
    encode: (command) => withinHeap(encode, command),
    decode: (bytes) => codec.decode(bytes),
  }
}
