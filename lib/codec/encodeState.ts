// A state can fill most of the heap. So msgpackr gets the state's own objects, and a copy only of those that it would write wrongly.
import { itemAt, LONG_ARRAY } from '../protocol/support/itemAt.ts'
import { isInstance, isPlainObject, prototypeOf } from '../protocol/support/values.ts'
import { isReserved, WHOLE_FIELDS } from './encode.ts'
import { WHOLE_DEPTH } from './format.ts'
import { listHead } from './heads.ts'
import { objectLeaf, primitiveLeaf, roughBytes, UNFIT } from './leaves.ts'
import { pack, packWithPointers, Raw } from './msgpackr.ts'
import { Pointers } from './pointers.ts'
import type { Detach } from './tables.ts'
import { hasLoneSurrogate } from './utf8.ts'
import { Writer } from './writer.ts'

/** Returns bytes that are valid until the next call of any encoder. `jsons` has known results of `toJSON`. */
export function encodeState(
  value: unknown,
  detach?: Detach,
  jsons?: Map<object, unknown>,
): Uint8Array {
  return packWhole(value) ?? writeInParts(value, detach, jsons)
}

/** Whether there is memory to pack so many bytes and objects. */
type Fits = (bytes: number, objects: number) => boolean

/** Returns `undefined` for a value that msgpackr cannot pack whole, or that does not fit. */
export function packWhole(value: unknown, fits: Fits = () => true): Uint8Array | undefined {
  const { fitted, hasRepeats } = fit(value, fits)
  if (fitted === UNFIT) return undefined
  // Pointers cost msgpackr time for every object, so it writes them only where they prove necessary.
  return hasRepeats ? packWithPointers(fitted) : pack(fitted, 'state')
}

function writeInParts(
  value: unknown,
  detach: Detach | undefined,
  jsons: Map<object, unknown> | undefined,
): Uint8Array {
  const pointers = new Pointers()
  const bytes = new Writer('state', 'state', undefined, pointers, detach, jsons).write(value)
  return pointers.numbering()(bytes)
}

/** The list of all objects is garbage before msgpackr begins. */
function fit(
  value: unknown,
  fits: Fits,
): { readonly fitted: unknown; readonly hasRepeats: boolean } {
  const fitter = new Fitter(fits)
  return { fitted: fitter.fit(value, 0), hasRepeats: fitter.hasRepeats }
}

/** A value that needs more copies, or the copy of a longer list or map, is written part by part, which needs none. */
const MAX_COPIES = 8192

/** The fitter asks after so many bytes whether they fit. */
const STEP_BYTES = 256 * 1024

/** Unlike a descriptor, this makes no object. */
const { __lookupGetter__: getterOf, hasOwnProperty } = Object.prototype as {
  readonly __lookupGetter__: (this: object, key: PropertyKey) => unknown
  readonly hasOwnProperty: (this: object, key: PropertyKey) => boolean
}

/** Returns a value that msgpackr can pack whole, or `UNFIT`. It copies what has a getter, which could give msgpackr something else. */
class Fitter {
  hasRepeats = false
  readonly #seen = new Set<object>()
  /** What msgpackr gets in the place of an object, if that is something else. */
  readonly #copies = new Map<object, unknown>()
  /** By depth, the containers of the present value. */
  readonly #open: object[] = []
  #bytes = 0
  #nextStep = STEP_BYTES

  constructor(private readonly fits: Fits) {}

  fit(value: unknown, depth: number): unknown {
    if ((this.#bytes += roughBytes(value)) > this.#nextStep) {
      if (!this.fits(this.#bytes, this.#seen.size)) return UNFIT
      this.#nextStep = this.#bytes + STEP_BYTES
    }
    if (typeof value !== 'object') return primitiveLeaf(value, 'state')
    if (value === null) return null
    if (this.#seen.has(value) || this.#copies.has(value)) return this.#again(value, depth)
    if (depth >= WHOLE_DEPTH) return UNFIT
    // A binary value has no parts, and always gets into `#copies`.
    if (!ArrayBuffer.isView(value)) this.#seen.add(value)
    this.#open[depth] = value
    const fitted = this.#object(value, depth + 1)
    if (fitted === value) return value
    return this.#copies.set(value, fitted).size > MAX_COPIES ? UNFIT : fitted
  }

  #again(value: object, depth: number): unknown {
    this.hasRepeats = true
    const containsItself = this.#open.lastIndexOf(value, depth - 1) >= 0
    return containsItself ? UNFIT : (this.#copies.get(value) ?? value)
  }

  #object(value: object, depth: number): unknown {
    if (Array.isArray(value)) return this.#list(value, depth)
    if (isPlainObject(value)) return this.#fields(value as Record<string, unknown>, depth)
    return leafOf(value) ?? (isInstance(value, Map) ? this.#map(value, depth) : UNFIT)
  }

  #list(items: unknown[], depth: number): unknown {
    const { length } = items
    let fitted = isOf(items, Array) ? items : []
    for (let i = 0; i < length; i++) {
      const isComputed = getterOf.call(items, i) !== undefined
      const given = itemAt(items, i)
      const item = this.fit(given, depth)
      if (item === UNFIT || (item === undefined && !(i in items))) return UNFIT
      if (fitted === items && !isComputed && Object.is(item, given)) continue
      if (length > MAX_COPIES) return UNFIT
      if (fitted === items) fitted = firstItems(items, i)
      fitted[i] = item
    }
    return fitted === items && length >= LONG_ARRAY ? (asFractions(items) ?? items) : fitted
  }

  #fields(value: Record<string, unknown>, depth: number): unknown {
    if (prototypeOf(value) === null) return UNFIT
    let isAsIs = isOf(value, Object) && value['hasOwnProperty'] === hasOwnProperty
    let count = 0
    for (const key in value) {
      if (!hasOwnProperty.call(value, key)) continue
      if (++count > WHOLE_FIELDS || isReserved(key) || hasLoneSurrogate(key)) return UNFIT
      isAsIs &&= getterOf.call(value, key) === undefined
    }
    let fitted = isAsIs ? value : { ...value }
    for (const key in fitted) {
      if (!hasOwnProperty.call(fitted, key)) continue
      const given = fitted[key]
      const item = this.fit(given, depth)
      if (item === UNFIT) return UNFIT
      if (Object.is(item, given)) continue
      if (fitted === value) fitted = { ...value }
      fitted[key] = item
    }
    return fitted
  }

  #map(map: Map<unknown, unknown>, depth: number): unknown {
    let fitted = isOf(map, Map) && !Object.hasOwn(map, Symbol.iterator) ? map : new Map()
    let count = 0
    for (const pair of map) {
      const key = this.fit(pair[0], depth)
      const item = key === UNFIT ? UNFIT : this.fit(pair[1], depth)
      if (item === UNFIT) return UNFIT
      count++
      if (fitted === map && Object.is(key, pair[0]) && Object.is(item, pair[1])) continue
      if (map.size > MAX_COPIES) return UNFIT
      if (fitted === map) fitted = firstPairs(map, count - 1)
      fitted.set(key, item)
    }
    return fitted
  }
}

/** msgpackr reads `items[i]`, so it gets the numbers of such an array one by one: see `itemAt`. */
function asFractions(items: readonly unknown[]): Raw | undefined {
  let hasFraction = false
  for (let i = 0; i < items.length; i++) {
    const item = itemAt(items, i)
    if (typeof item !== 'number') return undefined
    hasFraction ||= item !== (item | 0)
  }
  if (!hasFraction) return undefined
  return new Raw(listHead(items.length), undefined, (append) => {
    for (let i = 0; i < items.length; i++) append(itemAt(items, i))
  })
}

/** By size, for a short `Uint8Array`. Each job and each key of the store has one, and a new head takes more heap than its bytes. */
const shortHeads: (readonly number[])[] = []

function leafOf(value: object): Raw | undefined {
  const isShort = prototypeOf(value) === Uint8Array.prototype && (value as Uint8Array).length < 512
  if (!isShort) return objectLeaf(value, 'state')
  const bytes = value as Uint8Array
  return new Raw((shortHeads[bytes.length] ??= objectLeaf(bytes, 'state')!.head), bytes)
}

/** msgpackr knows a class by `constructor`, and so misses a subclass and another realm. */
const isOf = (value: object, type: { readonly prototype: unknown }): boolean =>
  prototypeOf(value) === type.prototype && value.constructor === type

/** The copy has room for all items, because growing would take several times their size. */
function firstItems(items: readonly unknown[], count: number): unknown[] {
  const copy = new Array<unknown>(items.length)
  for (let i = 0; i < count; i++) copy[i] = itemAt(items, i)
  return copy
}

function firstPairs(map: ReadonlyMap<unknown, unknown>, count: number): Map<unknown, unknown> {
  const copy = new Map<unknown, unknown>()
  for (const [key, item] of map) {
    if (copy.size === count) break
    copy.set(key, item)
  }
  return copy
}
