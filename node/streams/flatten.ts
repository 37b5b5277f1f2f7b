import { isExactly, isPlainObject } from '../../lib/protocol/support/values.ts'

/** A deeper value may contain itself. A longer one takes less memory as bytes. */
const [MAX_DEPTH, MAX_LENGTH] = [32, 4096]

const [LIST, FIELDS, DATE, END] = [Symbol(), Symbol(), Symbol(), Symbol()]

/**
 * Lists the names and primitives in a tree of plain objects, arrays and dates, several times as fast as the codec encodes it.
 * Equal lists mean equal contents. Returns `undefined` for any other value.
 */
export function flatten(value: unknown): unknown[] | undefined {
  const tokens: unknown[] = []
  try {
    return add(value, tokens, 0) ? tokens : undefined
  } catch {
    // Only a reader of that field should get the error of a getter.
    return undefined
  }
}

function add(value: unknown, tokens: unknown[], depth: number): boolean {
  if (typeof value === 'function' || typeof value === 'symbol' || depth > MAX_DEPTH) return false
  if (typeof value !== 'object' || value === null) return tokens.push(value) <= MAX_LENGTH
  if (Array.isArray(value)) {
    tokens.push(LIST)
    for (const item of value as unknown[]) if (!add(item, tokens, depth + 1)) return false
  } else if (isPlainObject(value)) {
    tokens.push(FIELDS)
    for (const name in value) {
      tokens.push(name)
      if (!add(value[name as never], tokens, depth + 1)) return false
    }
  } else if (isExactly(value, Date)) tokens.push(DATE, (value as Date).getTime())
  else return false
  return tokens.push(END) <= MAX_LENGTH
}
