import { Overloaded } from '../../../lib/protocol/errors.ts'
import type { Codec } from '../../../lib/codec.ts'
import { decodeRequest } from '../../../lib/codec/decode.ts'
import { commandMemory, withinHeap } from '../../../lib/codec/heap.ts'
import { memoryOf, tooLarge } from '../../../lib/codec/memory.ts'
import { Holding, noMemory } from '../../../lib/support/clientMemory.ts'
import type { ClientRequest } from './requestTable.ts'

/** A smaller request is in no pool, and never waits for large ones. */
const SMALL_MEMORY = 4096

/** Measured bytes of an open request, without its argument and result. */
const [QUERY, STREAM] = [4_000, 6_000]

/** A client with more open queries and streams, or a request of more bytes, leaves some room to the others. */
const [FEW_REQUESTS, FEW_BYTES] = [16, 16_000]

interface Pool {
  readonly limit: number
  used: number
}

/** What all clients share. Queries and watches cannot take the memory of commands. */
export function createPools(): Readonly<Record<string, Pool>> {
  const reads = { limit: Math.floor(commandMemory() / 4), used: 0 }
  return { command: { limit: commandMemory(), used: 0 }, question: reads, topic: reads }
}

let sharedPools: ReturnType<typeof createPools> | undefined

/** Counts the memory that the requests of one client take once decoded, until they have their responses. */
export class RequestMemory {
  readonly #byId = new Map<number, readonly [Pool, number]>()
  readonly #open = new Map<number, Holding>()

  constructor(private readonly pools = (sharedPools ??= createPools())) {}

  /** Counts a decoded query or stream until `close`, or refuses it. The node bounds its commands itself. */
  open({ id, type, bytes }: ClientRequest): Overloaded | undefined {
    const isQuery = type === 'query'
    const argument = bytes.length && memoryOf(bytes, 0, bytes.length, type)
    // The listener and the node each copy the argument of a stream.
    const size = isQuery
      ? QUERY + (this.#byId.has(id) ? 0 : argument)
      : STREAM + 3 * argument + 2 * bytes.length
    const holding = new Holding(isQuery ? 'calls' : 'streams')
    const isSmall = this.#open.size < FEW_REQUESTS && size < FEW_BYTES
    if (!holding.resize(size, isSmall ? 'small' : 'large')) return noMemory()
    this.#open.set(id, holding)
  }

  close(id: number): void {
    this.#open.get(id)?.release()
    this.#open.delete(id)
  }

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
    for (const id of this.#open.keys()) this.close(id)
    for (const id of this.#byId.keys()) this.release(id)
  }
}
