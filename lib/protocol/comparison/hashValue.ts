// Servers of different releases compare these hashes, so they are a format.
import { fnv1a } from '../support/fnv1a.ts'
import { isTable, TABLE, type TableHashes } from '../support/tableMark.ts'

/** A step takes about a millisecond at most. The unit of work is a value, or 32 bytes. */
const [WORK_PER_STEP, BYTES_PER_WORK] = [1024, 32]

/** To hash a smaller object again costs less than to remember its hash. */
const WORK_TO_REMEMBER = 32

/** The hash of an object in a cycle depends on the path to it, so each further path repeats work, up to this limit. */
const repeatLimit = (work: number): number => 2 ** 22 + 8 * work

/**
 * Hashes a value to 32 bits, equally in every runtime. Ignores what a snapshot or a release may change without harm:
 * classes, shared references, texts of errors, and the order within objects, maps and sets.
 */
export function hashValue(value: unknown): number {
  const steps = hashInSteps(value)
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  return step.value
}

/** Hashes values whose order does not count. The hashes of two such collections can be added. */
export function hashUnordered(values: Iterable<unknown>): number {
  let sum = 0
  for (const value of values) sum = add(sum, hashValue(value))
  return sum
}

/** What counts of a table, and of an object with fields. */
export interface Reading {
  readonly ofTable: (table: TableHashes) => Iterable<number>
  readonly ofObject: (value: object) => Iterable<unknown>
}

const EXACT: Reading = { ofTable: (table) => table.ofRows(), ofObject: entriesOf }

/** An object whose content is being hashed. */
interface Frame {
  readonly value: object
  readonly tag: string
  readonly content: Content
  readonly workBefore: number
  readonly isRepeated: boolean
  hash: number
  /** The lowest depth on the path to which its content refers. */
  refersTo: number
}

/** `hashValue` with pauses, in linear time. Throws `RangeError` for a value whose cycles have too many paths. */
export function* hashInSteps(
  root: unknown,
  maxRepeats = repeatLimit,
  reading = EXACT,
): Generator<void, number> {
  if (!isObject(root)) return hashPrimitive(root)
  const path: Frame[] = []
  const depths = new Map<object, number>()
  const known = new Map<object, number | 'in a cycle'>()
  let [work, repeats, pauseAt] = [0, 0, WORK_PER_STEP]
  const enter = (value: object, isRepeated: boolean): void => {
    const tag = Object.prototype.toString.call(value).slice(8, -1)
    const content = contentOf(tag, value, reading)
    depths.set(value, path.length)
    path.push({ value, tag, content, workBefore: work, isRepeated, hash: 0, refersTo: Infinity })
  }
  enter(root, false)
  for (;;) {
    if (work >= pauseAt) {
      if (repeats > maxRepeats(work - repeats)) throw new RangeError('too many cycles to hash')
      pauseAt = work + WORK_PER_STEP
      yield
    }
    const frame = path.at(-1)!
    const { items, fold } = frame.content
    const next = items.next()
    const item = next.value as unknown
    const cost = typeof item === 'string' ? 1 + item.length / BYTES_PER_WORK : 1
    work += cost
    if (frame.isRepeated) repeats += cost
    if (next.done === true) {
      const hash = mix(fnv1a(frame.tag), frame.hash)
      path.pop()
      const parent = path.at(-1)
      if (parent === undefined) return hash
      depths.delete(frame.value)
      if (frame.refersTo <= path.length) known.set(frame.value, 'in a cycle')
      else if (work - frame.workBefore >= WORK_TO_REMEMBER) known.set(frame.value, hash)
      parent.refersTo = Math.min(parent.refersTo, frame.refersTo)
      parent.hash = parent.content.fold!(parent.hash, hash)
    } else if (fold === undefined) {
      frame.hash = mixBytes(frame.hash, item as Uint8Array)
      work += (item as Uint8Array).length / BYTES_PER_WORK
    } else if (!isObject(item)) {
      frame.hash = fold(frame.hash, hashPrimitive(item))
    } else if (depths.has(item)) {
      frame.refersTo = Math.min(frame.refersTo, depths.get(item)!)
      frame.hash = fold(frame.hash, 0)
    } else {
      const found = known.get(item)
      if (typeof found === 'number') frame.hash = fold(frame.hash, found)
      else enter(item, frame.isRepeated || found !== undefined)
    }
  }
}

interface Content {
  readonly items: Iterator<unknown>
  /** Adds the hash of an item. Without it, the items are bytes. */
  readonly fold: typeof mix | undefined
}

function contentOf(tag: string, value: object, reading: Reading): Content {
  if (ArrayBuffer.isView(value)) {
    return bytesOf(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))
  }
  if (isTable(value)) return itemsOf(reading.ofTable(value[TABLE]), add)
  switch (tag) {
    case 'Array':
      return itemsOf(value as unknown[], mix)
    case 'ArrayBuffer':
      return bytesOf(new Uint8Array(value as ArrayBuffer))
    case 'Map':
    case 'Set':
      return itemsOf(value as Iterable<unknown>, add)
    case 'Date':
    case 'Number':
    case 'Boolean':
    case 'BigInt':
      return itemsOf([value.valueOf()], add)
    case 'RegExp':
      return itemsOf([(value as RegExp).toString()], add)
    case 'Error':
      return itemsOf([], add)
    default:
      return itemsOf(reading.ofObject(value), add)
  }
}

const itemsOf = (items: Iterable<unknown>, fold: Content['fold']): Content => ({
  items: items[Symbol.iterator](),
  fold,
})

const bytesOf = (bytes: Uint8Array): Content => itemsOf(slicesOf(bytes), undefined)

function* slicesOf(bytes: Uint8Array): Generator<Uint8Array> {
  const size = WORK_PER_STEP * BYTES_PER_WORK
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

/** `Object.entries` would make all pairs in one step. */
function* entriesOf(value: object): Generator<unknown> {
  for (const key of Object.keys(value)) yield [key, (value as Record<string, unknown>)[key]]
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null

const hashPrimitive = (value: unknown): number => fnv1a(`${typeof value} ${String(value)}`)

/** A loop, because `reduce` takes several times as long over bytes. */
function mixBytes(before: number, bytes: Uint8Array): number {
  let hash = before
  for (let i = 0; i < bytes.length; i++) hash = mix(hash, bytes[i]!)
  return hash
}

const add = (sum: number, next: number): number => (sum + next) >>> 0

function mix(hash: number, next: number): number {
  const mixed = Math.imul(Math.imul(hash + 1, 0x9e3779b1) ^ next, 0x85ebca6b)
  return (mixed ^ (mixed >>> 15)) >>> 0
}
