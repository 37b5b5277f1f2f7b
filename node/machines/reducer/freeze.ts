import { isInstance, isPlainObject } from '../../../lib/protocol/support/values.ts'

/**
 * Freezes plain objects and arrays at any depth, also in maps and sets. Binary values cannot be frozen, and objects of
 * classes could break.
 */
export function freeze(value: unknown): void {
  const waiting: unknown[] = [value]
  while (waiting.length > 0) {
    const next = waiting.pop()
    if (typeof next !== 'object' || next === null || Object.isFrozen(next)) continue
    const parts = partsOf(next)
    if (parts === undefined) continue
    Object.freeze(next)
    for (const part of parts) waiting.push(part)
  }
}

/** Returns `undefined` for a value that must not be frozen. Ignores keys of maps, which are hardly ever objects. */
function partsOf(value: object): Iterable<unknown> | undefined {
  if (Array.isArray(value) || isPlainObject(value))
    return Object.values<unknown>(value as Record<string, unknown>)
  return isInstance(value, Map) || isInstance(value, Set) ? value.values() : undefined
}

/** Whether the error comes from changing a frozen object. The text depends on the JavaScript engine. */
export const isFrozenError = (error: unknown): boolean =>
  isInstance(error, TypeError) && /read.?only|not extensible|delete property/i.test(error.message)
