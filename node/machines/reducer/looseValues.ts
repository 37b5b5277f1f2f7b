// Dates, bytes and the vectors of a full heap are not frozen, so a caller gets copies of them.
import { isExactly, isInstance, isPlainObject } from '../../../lib/protocol/support/values.ts'
import { copyState } from '../../../lib/support/copyState.ts'
import { findObject } from './findObject.ts'
import { isVector } from './vectors.ts'

export const isLoose = (value: object): boolean =>
  Array.isArray(value)
    ? isVector(value)
    : ArrayBuffer.isView(value) || isExactly(value, Date) || isInstance(value, ArrayBuffer)

/** More objects, or deeper ones, may form a cycle. */
const [MAX_OBJECTS, MAX_DEPTH] = [65_536, 64]

/** Returns a result that shares none of them with the state, outside of tables and objects of classes. */
export function withOwnLoose<T>(result: T): T {
  if (typeof result !== 'object' || result === null) return result
  let left = MAX_OBJECTS
  const own = (value: unknown, depth: number): unknown => {
    if (typeof value !== 'object' || value === null) return value
    if (--left < 0 || depth > MAX_DEPTH) return (left = -1)
    if (isLoose(value)) return copyState(value)
    const isList = isExactly(value, Array)
    if (!isList && !isPlainObject(value)) return whole(value)
    let copy: Record<PropertyKey, unknown> | undefined
    for (const key of isList ? (value as unknown[]).keys() : Object.keys(value)) {
      const part = (value as Record<PropertyKey, unknown>)[key]
      const made = own(part, depth + 1)
      if (Object.is(made, part)) continue
      copy ??= (isList ? (value as unknown[]).slice() : { ...value }) as NonNullable<typeof copy>
      copy[key] = made
    }
    return copy ?? value
  }
  const made = own(result, 0) as T
  return left < 0 ? whole(result) : made
}

function whole<T>(value: T): T {
  try {
    return findObject(value, isLoose) ? copyState(value) : value
  } catch {
    // A value that is too deep to copy must still arrive.
    return value
  }
}
