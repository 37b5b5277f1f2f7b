import { rangeDecoder, type Codec } from '../../lib/codec.ts'
import { decoded } from '../../lib/codec/decode.ts'
import { waitingMemory } from '../../lib/codec/heap.ts'
import { compactWideObjects } from '../../lib/codec/wideObjects.ts'
import type { Index } from '../../lib/protocol/types.ts'

/** A smaller command takes about as much memory as its commit, and is not counted. */
const SMALL_MEMORY = 1024

/**
 * Decodes the commands of a log, and bounds the memory that their commits hold. Beyond the budget, a commit has only
 * bytes, and decodes them when its `command` is read.
 */
export class DecodedCommands<C> {
  readonly budget = waitingMemory() / 4
  /** What the latest command takes, roughly. */
  memory = 0
  readonly #decode: Required<Codec<C>>['decodeWithin']
  #kept = 0
  #hasOverflowed = false
  #lastKept: Index = 0
  /** A reader may use one `command` many times in a row. */
  #latest: { readonly source: Uint8Array; readonly command: C } | undefined

  constructor(codec: Codec<C>) {
    this.#decode = rangeDecoder(codec)
    compactWideObjects()
  }

  /** Throws the error of the codec. */
  decode(bytes: Uint8Array, start: number, end: number): C {
    decoded.memory = 0
    const command = this.#decode(bytes, start, end)
    const memory = decoded.memory + end - start
    this.memory = memory > SMALL_MEMORY ? memory : 0
    return command
  }

  /** Lets a commit keep its command if that fits into the budget. Else the commit gets it from the bytes. */
  bound<T extends { readonly index: Index; readonly command: C }>(
    commit: T,
    memory: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): T {
    if (memory === 0) return commit
    if (this.#kept + memory > this.budget) return this.#onDemand(commit, bytes.subarray(start, end))
    this.#kept += memory
    this.#lastKept = commit.index
    return commit
  }

  /** The property `command` of a commit that has only bytes, for a copy of that commit. */
  onDemandOf(commit: object): PropertyDescriptor | undefined {
    if (!this.#hasOverflowed) return undefined
    const property = Object.getOwnPropertyDescriptor(commit, 'command')!
    return 'get' in property ? property : undefined
  }

  /** The commits up to this index have reached their readers. */
  release(index: Index): void {
    if (index >= this.#lastKept) this.#kept = 0
    this.#latest = undefined
  }

  #onDemand<T extends object>(commit: T, source: Uint8Array): T {
    const get = (): C => {
      if (this.#latest?.source !== source) {
        this.#latest = undefined
        // Binary values are views, and their reader must not be able to change the log.
        this.#latest = { source, command: this.#decode(new Uint8Array(source), 0, source.length) }
      }
      return this.#latest.command
    }
    this.#hasOverflowed = true
    return Object.defineProperty(commit, 'command', { get, set: setCommand })
  }
}

function setCommand(this: object, value: unknown): void {
  Object.defineProperty(this, 'command', { value, writable: true })
}
