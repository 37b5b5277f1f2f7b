import { isExactly, isPlainObject, prototypeOf } from '../../lib/protocol/support/values.ts'
import { copyState } from '../../lib/support/copyState.ts'
import { asAsked } from '../machines/asAsked.ts'

/** A query that later changes of its caller do not reach. */
export interface FixedQuery<Q> {
  /** Equal only if no handler can tell two queries apart. A query without a key equals no other, not even itself. */
  readonly key: string | undefined
  readonly get: () => Q
}

/** A query with a key is copied, so its handler sees nothing that the key lacks, not even its identity. */
export function fixQuery<Q>(query: Q): FixedQuery<Q> {
  const key = queryKey(query)
  if (key === undefined) return { key, get: asAsked(query, 'kept') }
  const copy = copyState(query)
  return { key, get: () => copy }
}

/** The copy needs the stack, and each byte costs as much as a property. */
const [MAX_DEPTH, MAX_BYTES] = [64, 256]

/** Describes primitives, plain objects, arrays, dates and short bytes in full. Returns `undefined` for anything else. */
function queryKey(query: unknown): string | undefined {
  const words: string[] = []
  const places = new Map<object, number>()
  function add(value: unknown, depth: number): boolean {
    if (typeof value === 'function' || typeof value === 'symbol' || depth > MAX_DEPTH) return false
    if (typeof value !== 'object' || value === null) return words.push(wordOf(value)) > 0
    if (places.has(value)) return words.push(`@${places.get(value)}`) > 0
    places.set(value, places.size)
    if (isProxy(value)) return false
    const content = contentOf(value)
    if (content === undefined) return false
    // The copy keeps a frozen object, so a handler may know it by its identity.
    const identity = Object.isExtensible(value) ? '' : idOf(value)
    words.push(`(${idOf(prototypeOf(value))}:${identity}:${content}`)
    for (const name of content === '{' || content === '[' ? Reflect.ownKeys(value) : []) {
      const property = Object.getOwnPropertyDescriptor(value, name)!
      if (typeof name === 'symbol' || !('value' in property)) return false
      words.push(flagsOf(property) + JSON.stringify(name))
      if (!add(property.value, depth + 1)) return false
    }
    return words.push(')') > 0
  }
  try {
    return add(query, 0) ? words.join(' ') : undefined
  } catch {
    // An object can have the prototype of a date without being one.
    return undefined
  }
}

function wordOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  return Object.is(value, -0) ? '-0' : `${String(value)}${typeof value === 'bigint' ? 'n' : ''}`
}

const flagsOf = ({ enumerable, writable, configurable }: PropertyDescriptor): string =>
  `${enumerable ? '' : 'e'}${writable ? '' : 'w'}${configurable ? '' : 'c'}`

/** What an object has beside its properties. The copy of a date or of bytes would lose further properties. */
function contentOf(value: object): string | undefined {
  if (ArrayBuffer.isView(value)) {
    const isBytes =
      isExactly(value, Uint8Array) || prototypeOf(value) === globalThis.Buffer?.prototype
    if (!isBytes || value.byteLength > MAX_BYTES) return undefined
    const bytes = value as Uint8Array
    return Reflect.ownKeys(bytes).length === bytes.length ? `<${bytes.join()}>` : undefined
  }
  if (Array.isArray(value)) return isExactly(value, Array) ? '[' : undefined
  if (isPlainObject(value)) return '{'
  const isDate = isExactly(value, Date) && Reflect.ownKeys(value).length === 0
  return isDate ? String((value as Date).getTime()) : undefined
}

const ids = new WeakMap<object, number>()
let lastId = 0

function idOf(value: object | null): number {
  if (value === null) return 0
  if (!ids.has(value)) ids.set(value, ++lastId)
  return ids.get(value)!
}

const isProxy = globalThis.process?.getBuiltinModule?.('node:util').types.isProxy ?? cannotBeCloned

/** A browser shows a proxy in no other way. */
function cannotBeCloned(value: object): boolean {
  try {
    structuredClone(value)
    return false
  } catch {
    return true
  }
}
