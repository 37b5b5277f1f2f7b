// The law of results that are copied, into a thread or a snapshot: no copy hides that it has lost data.
import { decode } from '../codec/decode.ts'
import { encodeState, packWhole } from '../codec/encodeState.ts'
import { NotReplicable } from '../codec/errors.ts'
import { CONTAINERS, hasJson, lossOf, lossOfClass } from '../codec/losses.ts'
import { isTable } from '../protocol/support/tableMark.ts'
import { isExactly, isInstance, isPlainObject, prototypeOf } from '../protocol/support/values.ts'
import { isReplay } from './iterators.ts'
import { isObject, partsOf } from './search.ts'

/** An object whose copy lacks the data under these keys. */
type Lossy = readonly [owner: object, keys: readonly string[]]

/** What the codec of states makes of a result. */
class Survey {
  readonly lossy: Lossy[] = []
  /** The result of each `toJSON`. */
  readonly jsons = new Map<object, unknown>()
  /** Whether it has a function or a symbol, which becomes `undefined`. */
  hasCode = false
  /** Whether a reader could tell the copy from the result. */
  isChanged = false

  constructor(result: unknown) {
    // A set also iterates over what is added meanwhile, so it is the queue too.
    const seen = new Set<object>()
    const add = (part: unknown): void => {
      if (isObject(part)) seen.add(part)
      else this.hasCode ||= typeof part === 'function' || typeof part === 'symbol'
    }
    add(result)
    for (const value of seen) for (const part of this.#partsOf(value)) add(part)
  }

  #partsOf(value: object): Iterable<unknown> {
    if (isTable(value) || ArrayBuffer.isView(value)) return []
    const type = CONTAINERS.find((it) => isInstance<object>(value, it))
    if (type !== undefined || isPlainObject(value)) {
      this.isChanged ||= (type && !isExactly<object>(value, type)) || lossOf(value) !== undefined
      return partsOf(value)
    }
    this.isChanged ||= !isReplay(value)
    const json = hasJson(value) ? value.toJSON() : value
    if (json !== value) {
      this.jsons.set(value, json)
      return [json]
    }
    const keys = isInstance(value, Error) || isInstance(value, RegExp) ? [] : lostKeys(value)
    if (keys.length > 0) this.lossy.push([value, keys])
    return partsOf(value)
  }
}

function lostKeys(value: object): string[] {
  const loss = lossOfClass(value)
  if (loss !== undefined) return [String(loss.key), ...gettersOf(prototypeOf(value))]
  // The content of some objects is not in their fields, as that of a promise.
  const isOpaque = Object.prototype.toString.call(value) !== '[object Object]'
  return isOpaque && Object.keys(value).length === 0 ? ['#content'] : []
}

const gettersOf = (prototype: object | null): string[] =>
  prototype === null || prototypeOf(prototype) === null
    ? []
    : Object.entries(Object.getOwnPropertyDescriptors(prototype))
        .flatMap(([key, field]) => ('get' in field ? [key] : []))
        .concat(gettersOf(prototypeOf(prototype)))

/** Returns `undefined` for a scalar, and for a result whose getter or `toJSON` throws, which no codec can write. */
function surveyOf(result: unknown): Survey | undefined {
  if (!isObject(result) && typeof result !== 'function' && typeof result !== 'symbol') return
  try {
    return new Survey(result)
  } catch {
    return undefined
  }
}

/** Whether a copy of the result would lack a private field or a getter. */
export const hidesData = (result: unknown): boolean => (surveyOf(result)?.lossy.length ?? 0) > 0

/** Names what keeps a result from a consumer. */
export const unplainPartOf = (result: unknown): string | undefined => unplainPart(surveyOf(result))

function unplainPart(survey: Survey | undefined): string | undefined {
  const key = survey?.lossy[0]?.[1][0]
  if (key !== undefined) return `an object of a class with ${key}`
  return survey?.hasCode ? 'a function or a symbol' : undefined
}

/** Returns a result as a snapshot would give it back, or what it would lose. */
export function asStored(result: unknown): { result: unknown } | { unplain: string } {
  const survey = surveyOf(result)
  const unplain = unplainPart(survey)
  if (unplain !== undefined) return { unplain }
  if (!survey?.isChanged) return { result }
  try {
    return { result: read(new Uint8Array(encodeState(result, undefined, survey.jsons))) }
  } catch {
    // No snapshot has such a result either.
    return { result }
  }
}

const read = (bytes: Uint8Array): unknown => decode(bytes, 0, bytes.length, 'state')

/** Encodes a list of values for another thread. The codec keeps the identity of objects, which joins them with their losses. */
export function encodeWithLosses(values: readonly unknown[]): Uint8Array {
  const whole = packWhole(values)
  if (whole !== undefined) return new Uint8Array(whole)
  const { lossy = [], jsons } = surveyOf(values) ?? {}
  const sent = lossy.length === 0 ? values : { values, lossy }
  return new Uint8Array(encodeState(sent, undefined, jsons))
}

/** Gives each copy a getter that fails for what it lacks. So the codec refuses it like its original. */
export function decodeWithLosses(bytes: Uint8Array): unknown {
  const found = read(bytes) as unknown[] | { values: unknown; lossy: readonly Lossy[] }
  if (Array.isArray(found)) return found
  for (const [owner, keys] of found.lossy) {
    const prototype = {}
    for (const key of new Set(keys)) Object.defineProperty(prototype, key, failingGetter(key))
    Object.setPrototypeOf(owner, prototype)
  }
  return found.values
}

const failingGetter = (key: string): PropertyDescriptor => ({
  get() {
    throw new NotReplicable(key, 'a getter cannot leave its thread: use plain data')
  },
})
