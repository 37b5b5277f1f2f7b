import { itemAt } from '../protocol/support/itemAt.ts'
import { isTable, TABLE, type MarkedTable } from '../protocol/support/tableMark.ts'
import { isInstance, isPlainObject } from '../protocol/support/values.ts'
import { compareKeys } from './keys.ts'
import { bytesOf, MAX_ROW_DEPTH } from './rows.ts'
import type { TableInternals } from './table.ts'
import type { Trail } from './trail.ts'
import type { Key } from './types.ts'

/** Compares by content, because a snapshot replaces every row with a copy. An `undefined` field equals an absent one. */
export function isSameRow(a: unknown, b: unknown, depth = 0): boolean {
  if (Object.is(a, b)) return true
  if (!isObject(a) || !isObject(b) || depth > MAX_ROW_DEPTH) return false
  if (isPlainObject(a) && isPlainObject(b)) return haveSameFields(a, b, depth + 1)
  if (isTable(a) || isTable(b)) return isTable(a) && isTable(b) && isSameTable(a, b, depth + 1)
  if (tagOf(a) !== tagOf(b)) return false
  const [own, other] = [itemsOf(a), itemsOf(b)]
  if (own === undefined || own.length !== other?.length) return false
  for (let i = 0; i < own.length; i++)
    if (!isSameRow(itemAt(own, i), itemAt(other, i), depth + 1)) return false
  return true
}

type Fields = Readonly<Record<string, unknown>>

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null

const haveSameFields = (a: Fields, b: Fields, depth: number): boolean =>
  Object.keys(b).every((name) => b[name] === undefined || Object.hasOwn(a, name)) &&
  Object.keys(a).every((name) =>
    isSameRow(a[name], Object.hasOwn(b, name) ? b[name] : undefined, depth),
  )

const tagOf = (value: object): string => Object.prototype.toString.call(value)

function itemsOf(value: object): ArrayLike<unknown> | undefined {
  if (Array.isArray(value)) return value as unknown[]
  if (isInstance(value, Date)) return [value.getTime()]
  if (isInstance(value, Map) || isInstance(value, Set)) return [...(value as Iterable<unknown>)]
  return bytesOf(value)
}

/** Tables that have proved equal share a token, so that further subscribers do not compare them again. */
const tokens = /* @__PURE__ */ new WeakMap<object, object>()

/** Reads all rows only of tables with equal sums and no common past, as once after a snapshot. */
function isSameTable(a: MarkedTable, b: MarkedTable, depth: number): boolean {
  const token = tokens.get(a) ?? {}
  if (tokens.get(b) === token) return true
  const [own, other] = [a[TABLE] as TableInternals, b[TABLE] as TableInternals]
  if (a.size !== b.size || haveOtherSums(own, other)) return false
  const keys = keysSinceFork(own.trail, other.trail)
  const isSame =
    keys?.every((key) => isSameRow(own.tree.get(key), other.tree.get(key), depth)) ??
    haveSameEntries(own, other, depth)
  if (isSame) tokens.set(a, token).set(b, token)
  return isSame
}

/** Sums can prove a difference, but no equality. */
const haveOtherSums = ({ dataSum: a }: TableInternals, { dataSum: b }: TableInternals): boolean =>
  a !== undefined && b !== undefined && a !== b

/** The keys that either table has written since the last one from which both were made, if at most `limit`. */
export function keysSinceFork(a: Trail, b: Trail, limit = Infinity): readonly Key[] | undefined {
  const keys: Key[] = []
  while (a !== b) {
    if (a.length < b.length) [a, b] = [b, a]
    if (a.before === undefined || keys.length >= limit) return undefined
    keys.push(a.key!)
    a = a.before
  }
  return keys
}

function haveSameEntries(own: TableInternals, other: TableInternals, depth: number): boolean {
  const others = other.tree.entries()
  for (const [key, row] of own.tree.entries()) {
    const [otherKey, otherRow] = others.next().value as [Key, unknown]
    if (compareKeys(key, otherKey) !== 0 || !isSameRow(row, otherRow, depth)) return false
  }
  return true
}
