import { itemAt } from '../protocol/support/itemAt.ts'
import { isExactly, isInstance, isPlainObject } from '../protocol/support/values.ts'
import { WHOLE_DEPTH, type Purpose, type RequestForm } from './format.ts'
import { BEFORE_MAP } from './heads.ts'
import { objectLeaf, primitiveLeaf, UNFIT } from './leaves.ts'
import { hasOnlyFields, hasOnlyItems, lossOf } from './losses.ts'
import { COST, isDigit, limit, memoryOf, ownMemory } from './memory.ts'
import { pack, Raw } from './msgpackr.ts'
import { hasLoneSurrogate } from './utf8.ts'
import { Writer } from './writer.ts'

/** States have `encodeState`. */
type Sent = Exclude<Purpose, 'state'>

/**
 * Returns bytes that are valid until the next call. Errors call the value `name`. A request must fit into
 * `limit` once decoded.
 */
export function encode(
  value: unknown,
  purpose: Sent,
  name: string,
  request?: Pick<RequestForm, 'isExact'>,
): Uint8Array {
  const isRequest = request !== undefined
  const copier = new Copier(purpose, isRequest ? limit.memory / WHOLE_SHARE : undefined)
  const copy = request?.isExact ? UNFIT : copier.copy(value, 0)
  if (copy !== UNFIT) return pack(copy, purpose)
  const bytes = new Writer(purpose, name, request).write(value)
  if (isRequest && bytes.length * MOST_PER_BYTE > limit.memory)
    memoryOf(bytes, 0, bytes.length, name)
  return bytes
}

/** A request above this share of the limit is written part by part, which needs no copy, and is measured. */
const WHOLE_SHARE = 8

/** No byte of a request takes more memory than this. */
const MOST_PER_BYTE = 65_536

/** For a record, msgpackr creates an object per field. That is slow for an object that serves as a table. */
export const WHOLE_FIELDS = 256

/** msgpackr gives these names a meaning of its own. */
export const isReserved = (key: string): boolean =>
  key === '__proto__' || key === 'constructor' || key === '__keys__'

/**
 * Copies a value that msgpackr can pack whole, and returns `UNFIT` for any other. Checking alone is not enough: a getter
 * could give msgpackr something else.
 */
class Copier {
  constructor(
    private readonly purpose: Sent,
    /** The memory that the copy may still take. */
    private room: number | undefined,
  ) {}

  get #isRequest(): boolean {
    return this.room !== undefined
  }

  copy(value: unknown, depth: number): unknown {
    if (this.room !== undefined && (this.room -= ownMemory(value)) < 0) return UNFIT
    if (typeof value !== 'object') return primitiveLeaf(value, this.purpose)
    if (value === null) return null
    return depth < WHOLE_DEPTH ? this.#object(value, depth + 1) : UNFIT
  }

  #object(value: object, depth: number): unknown {
    if (Array.isArray(value)) return this.#list(value, depth)
    if (isPlainObject(value)) return this.#fields(value, depth)
    if (this.#isRequest && lossOf(value) !== undefined) return UNFIT
    return (
      objectLeaf(value, this.purpose) ?? (isInstance(value, Map) ? this.#map(value, depth) : UNFIT)
    )
  }

  #list(items: readonly unknown[], depth: number): unknown {
    if (this.#isRequest && !(isExactly(items, Array) && hasOnlyItems(items))) return UNFIT
    const copy: unknown[] = []
    for (let i = 0, { length } = items; i < length; i++) {
      const item = this.copy(itemAt(items, i), depth)
      if (item === UNFIT || (item === undefined && !(i in items))) return UNFIT
      copy.push(item)
    }
    return copy
  }

  #fields(value: object, depth: number): unknown {
    const keys = Object.keys(value)
    if (keys.length > WHOLE_FIELDS) return UNFIT
    if (this.#isRequest && !hasOnlyFields(value, keys.length)) return UNFIT
    const copy: Record<string, unknown> = {}
    for (const key of keys) {
      if (isReserved(key) || hasLoneSurrogate(key)) return UNFIT
      if (this.room !== undefined)
        this.room -= isDigit(key.charCodeAt(0)) ? COST.indexes : key.length
      if ((copy[key] = this.copy(value[key as never], depth)) === UNFIT) return UNFIT
    }
    return copy
  }

  #map(map: ReadonlyMap<unknown, unknown>, depth: number): unknown {
    const copy = new Map<unknown, unknown>()
    for (const pair of map) {
      const key = this.copy(pair[0], depth)
      const item = key === UNFIT ? UNFIT : this.copy(pair[1], depth)
      if (item === UNFIT) return UNFIT
      copy.set(key, item)
    }
    return new Raw(BEFORE_MAP[this.purpose], undefined, (append) => append(copy))
  }
}
