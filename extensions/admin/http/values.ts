import { isUtf8 } from 'node:buffer'

/** A value in JSON. */
export interface Encoded {
  readonly value: string
  readonly encoding: 'utf8' | 'base64'
}

/** Encodes a value as text if it is UTF-8, else as base64. */
export function encodeValue(value: Uint8Array): Encoded {
  const encoding = isUtf8(value) ? 'utf8' : 'base64'
  const { buffer, byteOffset, byteLength } = value
  return { value: Buffer.from(buffer, byteOffset, byteLength).toString(encoding), encoding }
}

/** Replaces what commands can contain and JSON cannot. */
export function plain(value: unknown, parents: readonly unknown[] = []): unknown {
  if (typeof value === 'bigint' || value instanceof RegExp || value instanceof Error)
    return String(value)
  if (typeof value !== 'object' || value === null || value instanceof Date) return value
  if (value instanceof Uint8Array) return encodeValue(value)
  if (parents.includes(value)) return '[circular]'
  const inner = (item: unknown): unknown => plain(item, [...parents, value])
  if (Symbol.iterator in value) return Array.from(value as Iterable<unknown>, inner)
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, inner(item)]))
}
