import { isInstance } from '../protocol/support/values.ts'

/** Returns the fault of a value after the path to it, such as `.term is a string, not a whole number`. */
export type Shape = (value: unknown) => string | undefined

type Fields = Readonly<Record<string, unknown>>

/** Quotes no content, which may be the application's data. */
export function kindOf(value: unknown): string {
  if (value === undefined || value === null || typeof value === 'number') return String(value)
  if (typeof value !== 'object') return `a ${typeof value}`
  if (Array.isArray(value)) return 'an array'
  if (ArrayBuffer.isView(value)) return 'a typed array'
  if (isInstance(value, ArrayBuffer)) return 'an ArrayBuffer'
  if ('then' in value) return 'a promise'
  return 'subscribe' in value ? 'an Observable' : 'an object'
}

const not = (expected: string, value: unknown): string => ` is ${kindOf(value)}, not ${expected}`

export const integer: Shape = (value) =>
  Number.isSafeInteger(value) && (value as number) >= 0
    ? undefined
    : not('a whole number from 0', value)

export const text: Shape = (value) =>
  typeof value === 'string' ? undefined : not('a string', value)

export const bytes: Shape = (value) =>
  isInstance(value, Uint8Array) ? undefined : not('a Uint8Array', value)

export const optional =
  (shape: Shape): Shape =>
  (value) =>
    value === undefined ? undefined : shape(value)

/** Databases and serializers turn `undefined` into `null`. */
export const nullable =
  (shape: Shape): Shape =>
  (value) =>
    value === undefined || value === null ? undefined : shape(value)

export const oneOf =
  (names: readonly string[]): Shape =>
  (value) => {
    if (names.includes(value as string)) return undefined
    const found = typeof value === 'string' ? `"${value.slice(0, 32)}"` : kindOf(value)
    return ` is ${found}, not one of ${names.join(', ')}`
  }

export const listOf =
  (shape: Shape): Shape =>
  (value) => {
    if (!Array.isArray(value)) return not('an array', value)
    for (let i = 0; i < value.length; i++) {
      const fault = shape(value[i])
      if (fault !== undefined) return `[${i}]${fault}`
    }
    return undefined
  }

/** An object with at least these fields. `rule` sees only an object whose fields are right. */
export function record<T>(
  fields: Readonly<Record<string, Shape>>,
  rule?: (value: T) => string | undefined,
): Shape {
  const [names, shapes] = [Object.keys(fields), Object.values(fields)]
  return (value) => {
    if (typeof value !== 'object' || value === null) return not('an object', value)
    for (let i = 0; i < names.length; i++) {
      const fault = shapes[i]!((value as Fields)[names[i]!])
      if (fault === undefined) continue
      return kindOf(value) === 'an object' ? `.${names[i]!}${fault}` : not('a plain object', value)
    }
    return rule?.(value as T)
  }
}

/** An object whose `type` chooses its shape. */
export function byType(
  shapes: Readonly<Record<string, Shape>>,
  other: Shape = record({ type: oneOf(Object.keys(shapes)) }),
): Shape {
  const known = new Map<unknown, Shape>(Object.entries(shapes))
  return (value) => (known.get(typeOf(value)) ?? other)(value)
}

export const typeOf = (value: unknown): unknown => (value as Fields | null | undefined)?.['type']
