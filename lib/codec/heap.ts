// A server refuses new requests by its own heap. Entries of a log have no limit, so servers with different heaps never differ.
import type { Codec } from '../codec.ts'
import { heapBytes } from '../support/memory.ts'
import { limit, MAX_MEMORY } from './memory.ts'

/** The caller, a schema, `apply` and a subscriber can each have a copy of a command at the same time. */
const COPIES = 4

/** What a process with a small state needs. */
const IDLE_BYTES = 24 * 2 ** 20

/** One part in this many of the heap is for commands that wait. */
const WAITING_SHARE = 8

const REMEDY =
  ', or give every server more memory: the limit follows its heap (--max-old-space-size) and its container'

let known: number | undefined
let largest: number | undefined
const heap = (): number => (known ??= heapBytes())

/** The memory that decoded commands may hold together. More than that only delays the next one. */
export const waitingMemory = (): number => Math.min(MAX_MEMORY, Math.floor(heap() / WAITING_SHARE))

/** A consumer that is behind holds four groups of results: the latest, an opened parcel, its page and the next. */
export const resultGroupMemory = (): number => waitingMemory() / 4

/** The memory that a new command may take in this thread, once it is decoded. */
export const commandMemory = (): number =>
  (largest ??= Math.max(
    waitingMemory(),
    Math.min(MAX_MEMORY, Math.floor((heap() - IDLE_BYTES) / COPIES)),
  ))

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
