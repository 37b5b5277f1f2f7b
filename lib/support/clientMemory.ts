// The law: whatever a server keeps for a client is counted here first, and refused if it does not fit.
import { Overloaded } from '../protocol/errors.ts'
import { heapBytes } from './memory.ts'

/** What a process with a small state needs. */
const IDLE_BYTES = 24 * 2 ** 20

/** Parts of the remaining heap. They are separate, or connections could leave no room for their own requests. */
const SHARES = { connections: 0.16, streams: 0.24, calls: 0.1 }

export type MemoryUse = keyof typeof SHARES

/** How far a claim may fill its share. So small pages get in beside a greedy one, and their results can still grow. */
const FILL = { large: 0.7, small: 0.9, growth: 1, forced: Infinity }

export type Claim = keyof typeof FILL

export const NO_MEMORY =
  'the memory for clients is full: spread them over more servers, or give this one more memory (--max-old-space-size)'

export const noMemory = (): Overloaded => new Overloaded(NO_MEMORY)

/** In place of the comparer of `liveQuery`, it has the node count what the query holds. */
export const FOR_CLIENT = Symbol.for('rxraft.forClient')

type Ledger = Record<MemoryUse, { limit: number; used: number }>

const LEDGER = Symbol.for('rxraft.clientMemory')

/** All nodes, listeners and copies of this package in a thread share one heap. */
export const clientMemory = (): Ledger =>
  ((globalThis as { [LEDGER]?: Ledger })[LEDGER] ??= ledgerFor(heapBytes()))

export function ledgerFor(heap: number): Ledger {
  const spare = Math.max(heap - IDLE_BYTES, heap / 4)
  const share = (use: MemoryUse) => ({ limit: spare * SHARES[use], used: 0 })
  return { connections: share('connections'), streams: share('streams'), calls: share('calls') }
}

/** The bytes that one connection, request or result holds. */
export class Holding {
  readonly #share: Ledger[MemoryUse]
  #bytes = 0

  constructor(use: MemoryUse) {
    this.#share = clientMemory()[use]
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Returns false, and changes nothing, if there is no room. */
  resize(bytes: number, claim: Claim): boolean {
    const used = this.#share.used + bytes - this.#bytes
    if (!(bytes <= this.#bytes || used <= this.#share.limit * FILL[claim])) return false
    this.#share.used = used
    this.#bytes = bytes
    return true
  }

  release(): void {
    this.resize(0, 'forced')
  }
}
