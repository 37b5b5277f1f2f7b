import { fnv1a } from '../support/fnv1a.ts'

/**
 * Hashes a value to 32 bits, equally in every runtime. Ignores what a snapshot or a release may change without harm:
 * classes, shared references, texts of errors, and the order within objects, maps and sets.
 */
export function hashValue(value: unknown, parents: object[] = []): number {
  if (typeof value !== 'object' || value === null) return fnv1a(`${typeof value} ${String(value)}`)
  if (parents.includes(value)) return 0
  parents.push(value)
  const tag = Object.prototype.toString.call(value).slice(8, -1)
  const hash = mix(fnv1a(tag), hashContent(tag, value, parents))
  parents.pop()
  return hash
}

function hashContent(tag: string, value: object, parents: object[]): number {
  if (ArrayBuffer.isView(value)) {
    return hashBytes(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))
  }
  switch (tag) {
    case 'Array':
      return Array.from(value as unknown[], (item) => hashValue(item, parents)).reduce(mix, 0)
    case 'ArrayBuffer':
      return hashBytes(new Uint8Array(value as ArrayBuffer))
    case 'Map':
    case 'Set':
      return hashUnordered(value as Iterable<unknown>, parents)
    case 'Date':
    case 'Number':
    case 'Boolean':
    case 'BigInt':
      return hashValue(value.valueOf())
    case 'RegExp':
      return hashValue((value as RegExp).toString())
    case 'Error':
      return 0
    default:
      return hashUnordered(Object.entries(value), parents)
  }
}

/** Hashes values whose order does not count. The hashes of two such collections can be added. */
export function hashUnordered(values: Iterable<unknown>, parents: object[] = []): number {
  let sum = 0
  for (const value of values) sum = (sum + hashValue(value, parents)) >>> 0
  return sum
}

/** A loop, because `reduce` takes several times as long over bytes. */
function hashBytes(bytes: Uint8Array): number {
  let hash = 0
  for (let i = 0; i < bytes.length; i++) hash = mix(hash, bytes[i]!)
  return hash
}

function mix(hash: number, next: number): number {
  const mixed = Math.imul(Math.imul(hash + 1, 0x9e3779b1) ^ next, 0x85ebca6b)
  return (mixed ^ (mixed >>> 15)) >>> 0
}
