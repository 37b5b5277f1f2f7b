// A result can be the whole state, so its size must not cost a command more than a few steps.
import { itemAt } from '../protocol/support/itemAt.ts'
import { COST } from '../codec/memory.ts'
import { isTable } from '../protocol/support/tableMark.ts'
import { isInstance } from '../protocol/support/values.ts'
import { isIterator, isObject } from './search.ts'

/** A table or an iterator counts as this many bytes, because it shares its rows with the state. */
const SHARED_BYTES = 4096

/** An estimate looks at so many parts of each container, and after `SAMPLED_OBJECTS` at only one. */
const SAMPLED_PARTS = 32
const SAMPLED_OBJECTS = 64

/** An estimate of up to so many bytes has seen every part. */
export const EXACT_BYTES = SAMPLED_PARTS * COST.slot

/** The walk recurses, so it must end before the stack does. */
const MAX_DEPTH = 64

/** Sums of estimates must stay exact integers. */
const MAX_ESTIMATE = 2 ** 32

/** Estimates the memory of a value from a sample. `seed` chooses it, so that errors even out over many results. */
export function estimateSize(value: unknown, seed = 0): number {
  if (typeof value === 'string') return COST.slot + value.length
  if (typeof value !== 'object' || value === null) return COST.slot
  return Math.min(new Sizer(seed).sizeOf(value), MAX_ESTIMATE)
}

/** Adds up memory in bytes, and counts each object once. Without a seed, it visits every part. */
export class Sizer {
  /** Most results are flat, and need no set. */
  #seen: Set<object> | undefined
  #first: object | undefined

  constructor(private readonly seed?: number) {}

  sizeOf(value: unknown, depth = 0): number {
    if (!isObject(value)) return estimateSize(value)
    if (depth > MAX_DEPTH || !this.#isNew(value)) return COST.slot
    try {
      return COST.object + this.#contentOf(value, depth + 1)
    } catch {
      // A getter has thrown, and only a reader of that field should get its error.
      return COST.object
    }
  }

  #isNew(value: object): boolean {
    if (value === this.#first || this.#seen?.has(value)) return false
    if (this.#first === undefined) this.#first = value
    else (this.#seen ??= new Set()).add(value)
    return true
  }

  #contentOf(value: object, depth: number): number {
    if (Array.isArray(value)) return this.#ofList(value, depth)
    if (value.constructor === Object) return this.#ofFields(value, depth)
    if (isTable(value) || isIterator(value)) return SHARED_BYTES
    if (ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer)) return value.byteLength
    if (isInstance(value, Set)) return this.#ofFirst(value, value.size, depth)
    if (isInstance(value, Map))
      return (
        this.#ofFirst(value.keys(), value.size, depth) +
        this.#ofFirst(value.values(), value.size, depth)
      )
    const fields = this.#ofFields(value, depth)
    if (!isInstance(value, Error)) return fields
    return COST.error + fields + this.#ofList([value.message, value.cause], depth)
  }

  /** Objects of one shape share their keys, but a dictionary has its own. */
  #ofFields(value: object, depth: number): number {
    const fields = Object.values(value)
    const keys = fields.length > SAMPLED_PARTS ? fields.length * COST.object : 0
    return keys + this.#ofList(fields, depth)
  }

  #ofList(parts: readonly unknown[], depth: number): number {
    const stride = Math.max(1, Math.ceil(parts.length / this.#width))
    let sum = 0
    for (
      let i = stride === 1 ? 0 : scramble(this.seed! + depth) % stride;
      i < parts.length;
      i += stride
    )
      sum += this.sizeOf(itemAt(parts, i), depth)
    return sum * stride
  }

  /** A map or a set has no quick way to its later parts. */
  #ofFirst(parts: Iterable<unknown>, size: number, depth: number): number {
    const width = this.#width
    let [sum, count] = [0, 0]
    for (const part of parts) {
      sum += this.sizeOf(part, depth)
      if (++count === width) return Math.ceil((sum * size) / count)
    }
    return sum
  }

  get #width(): number {
    if (this.seed === undefined) return Infinity
    return (this.#seen?.size ?? 0) < SAMPLED_OBJECTS ? SAMPLED_PARTS : 1
  }
}

/** Seeds are indexes, which can all be even. This is Knuth's multiplicative hash. */
const scramble = (seed: number): number => Math.imul(seed, 0x9e3779b1) >>> 12
