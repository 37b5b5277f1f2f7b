import { isTable } from '../protocol/support/tableMark.ts'
import { isInstance, isPlainObject } from '../protocol/support/values.ts'
import { bytesOf, MAX_ROW_DEPTH } from './rows.ts'

/** Compares by content, because a snapshot replaces every row with a copy. */
export function isSameRow(a: unknown, b: unknown, depth = 0): boolean {
  if (Object.is(a, b)) return true
  if (!isObject(a) || !isObject(b) || depth > MAX_ROW_DEPTH) return false
  if (isPlainObject(a) && isPlainObject(b)) {
    const names = Object.keys(a)
    return (
      names.length === Object.keys(b).length &&
      names.every((name) => Object.hasOwn(b, name) && isSameRow(a[name], b[name], depth + 1))
    )
  }
  if (tagOf(a) !== tagOf(b)) return false
  const [own, other] = [itemsOf(a), itemsOf(b)]
  if (own === undefined || own.length !== other?.length) return false
  for (let i = 0; i < own.length; i++) if (!isSameRow(own[i], other[i], depth + 1)) return false
  return true
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null

const tagOf = (value: object): string => Object.prototype.toString.call(value)

function itemsOf(value: object): ArrayLike<unknown> | undefined {
  if (Array.isArray(value)) return value as unknown[]
  if (isInstance(value, Date)) return [value.getTime()]
  if (isTable(value) || isInstance(value, Map) || isInstance(value, Set))
    return [...(value as Iterable<unknown>)]
  return bytesOf(value)
}
