import { Overloaded } from '../../../lib/protocol/errors.ts'
import type { Codec } from '../../../lib/codec.ts'
import { decodeRequest } from '../../../lib/codec/decode.ts'
import { commandMemory, withinHeap } from '../../../lib/codec/heap.ts'
import { tooLarge } from '../../../lib/codec/memory.ts'

/** A smaller request is not counted, and never waits for large ones. */
const SMALL_MEMORY = 4096

interface Pool {
  readonly limit: number
  used: number
}

/** What all clients of a listener share. Queries and watches cannot take the memory of commands. */
export function createPools(): Readonly<Record<string, Pool>> {
  const reads = { limit: Math.floor(commandMemory() / 4), used: 0 }
  return { command: { limit: commandMemory(), used: 0 }, question: reads, topic: reads }
}

/** Counts the memory that the requests of one client take once decoded, until they have their responses. */
export class RequestMemory {
  readonly #byId = new Map<number, readonly [Pool, number]>()

  constructor(private readonly pools: ReturnType<typeof createPools>) {}

  /** Decodes a request if it fits. Throws as `reserve` and the codec do. */
  decode<T>(codec: Codec<T>, bytes: Uint8Array, name: string, id: number): T {
    return withinHeap((own) => decodeRequest(codec, own, name, this, id), bytes)
  }

  /** Throws `CommandTooLarge` or `Overloaded`. */
  reserve(id: number, name: string, memory: number): void {
    if (memory <= SMALL_MEMORY) return
    const pool = this.pools[name]!
    // A codec may decode a request in parts, and a client may repeat an id.
    const [former, reserved] = this.#byId.get(id) ?? [pool, 0]
    if (reserved + memory > pool.limit) throw tooLarge(name, reserved + memory, pool.limit)
    if (pool.used + memory > pool.limit)
      throw new Overloaded(`requests in flight take ${pool.used} bytes of memory already`)
    former.used -= reserved
    pool.used += reserved + memory
    this.#byId.set(id, [pool, reserved + memory])
  }

  /** Counts a request once more, until the returned function is called. A check may outlive its request. */
  hold(id: number): (() => void) | undefined {
    const [pool, memory = 0] = this.#byId.get(id) ?? []
    if (pool === undefined) return undefined
    pool.used += memory
    return () => void (pool.used -= memory)
  }

  release(id: number): void {
    const found = this.#byId.size > 0 ? this.#byId.get(id) : undefined
    if (found === undefined) return
    found[0].used -= found[1]
    this.#byId.delete(id)
  }

  releaseAll(): void {
    for (const id of this.#byId.keys()) this.release(id)
  }
}
