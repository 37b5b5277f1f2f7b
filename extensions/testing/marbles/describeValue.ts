import { messageOf } from '../../../lib/protocol/errors.ts'
import { isInstance, isPlainObject } from '../../../lib/protocol/support/values.ts'

const MAX_LENGTH = 200
const MAX_DEPTH = 6

/** Describes a value in one short line. Names the type of a number or a string, because both look like a marble. */
export function describeValue(value: unknown): string {
  const text = show(value, 0)
  const short = text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text
  const isNamed = typeof value === 'number' || typeof value === 'string'
  return isNamed ? `the ${typeof value} ${short}` : short
}

/** Like JSON, but keeps what JSON loses, such as `undefined`, `NaN` and the content of a `Map`. */
function show(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function') return `function ${value.name}`
  if (typeof value !== 'object' || value === null)
    return Object.is(value, -0) ? '-0' : String(value)
  if (depth === MAX_DEPTH) return '…'
  const inner = (item: unknown): string => show(item, depth + 1)
  const name = isPlainObject(value) || Array.isArray(value) ? '' : `${value.constructor?.name} `
  // eslint-disable-next-line no-restricted-globals -- this reads no clock
  if (isInstance(value, Date)) return `${name}${value.toJSON()}`
  if (isInstance(value, Error)) return `${name}${inner(messageOf(value))}`
  if (isInstance(value, RegExp) || value instanceof URL) return `${name}${String(value)}`
  const items = isInstance(value, ArrayBuffer) ? new Uint8Array(value) : value
  if (Symbol.iterator in items && !('next' in items)) {
    return `${name}[${list(items as Iterable<unknown>, inner)}]`
  }
  return `${name}{${list(Object.entries(value), ([key, item]) => `${inner(key)}:${inner(item)}`)}}`
}

/** Stops where the line is cut anyway. */
function list<T>(items: Iterable<T>, print: (item: T) => string): string {
  let text = ''
  for (const item of items) {
    if (text.length > MAX_LENGTH) break
    text += `${text === '' ? '' : ','}${print(item)}`
  }
  return text
}
