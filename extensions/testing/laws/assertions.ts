import { isExactly, isInstance, isPlainObject } from '../../../lib/protocol/support/values.ts'

/** Loaded at the first use, so that browsers can import the rest of `rxraft/testing`. */
const assert = (): {
  deepStrictEqual(actual: unknown, expected: unknown): void
  fail(message: string): void
} => process.getBuiltinModule('node:assert')

/** Compares at any depth, across realms. A `Buffer` equals a `Uint8Array`, and a missing property equals `undefined`. */
export function assertEqual(actual: unknown, expected: unknown): void {
  assert().deepStrictEqual(normalize(actual), normalize(expected))
}

/** Compares only the properties that `expected` has. */
export function assertFields(actual: unknown, expected: object): void {
  const all = Object(actual) as Readonly<Record<string, unknown>>
  assertEqual(Object.fromEntries(Object.keys(expected).map((key) => [key, all[key]])), expected)
}

export function assertAtMost(actual: number, limit: number): void {
  if (!(actual <= limit)) assert().fail(`expected at most ${limit}, got ${actual}`)
}

export function assertInvariantError(error: unknown, text = ''): void {
  const { code, message = '' } = Object(error) as { code?: unknown; message?: string }
  if (code === 'invariant' && message.includes(text)) return
  assert().fail(`expected an InvariantError${text && ` with "${text}"`}, got ${String(error)}`)
}

function normalize(value: unknown, seen = new Map<unknown, object>()): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (isInstance(value, Uint8Array))
    return new Uint8Array(value.buffer, value.byteOffset, value.length)
  if (seen.has(value)) return seen.get(value)
  if (isExactly(value, Map) || isExactly(value, Set)) return normalizeEntries(value, seen)
  // Clones all belong to one realm.
  if (isLeaf(value)) return structuredClone(value)
  if (!Array.isArray(value) && !isPlainObject(value)) return value
  const copy = Array.isArray(value) ? new Array<unknown>(value.length) : {}
  seen.set(value, copy)
  for (const [key, item] of Object.entries(value)) {
    if (item === undefined) continue
    Object.defineProperty(copy, key, { value: normalize(item, seen), enumerable: true })
  }
  return copy
}

const isLeaf = (value: object): boolean =>
  ArrayBuffer.isView(value) ||
  [Date, RegExp, ArrayBuffer].some((type) => isExactly<object>(value, type))

function normalizeEntries(value: object, seen: Map<unknown, object>): object {
  const copy = isExactly(value, Map) ? new Map<unknown, unknown>() : new Set<unknown>()
  seen.set(value, copy)
  for (const [key, item] of (value as typeof copy).entries()) {
    if (copy instanceof Map) copy.set(normalize(key, seen), normalize(item, seen))
    else copy.add(normalize(item, seen))
  }
  return copy
}
