// One byte can become an object of 64 bytes, so the length of a value does not bound what decoding it takes.
import { CommandTooLarge } from '../protocol/errors.ts'
import { isInstance, isPlainObject } from '../protocol/support/values.ts'
import { NotReplicable } from './errors.ts'
import { EXT, MAP_IN_MESSAGE, MAX_DEPTH } from './format.ts'
import { Heads, KIND } from './heads.ts'

/** The memory that a command or another request may take once it is decoded, with any heap. */
export const MAX_MEMORY = 256 * 1024 * 1024

/** The limit in force, which a server lowers for new requests. The codec may come from another copy of this package. */
export const limit = ((globalThis as Record<symbol, unknown>)[Symbol.for('rxraft.limit')] ??= {
  memory: MAX_MEMORY,
  remedy: '',
}) as { memory: number; remedy: string }

/** Bytes in V8, roughly. Each value takes a `slot`, and texts and binary values also their length. */
export const COST = { slot: 8, object: 56, indexes: 12_000, error: 1024, pattern: 1024 } as const

/** By type of extension: bytes for each value, and for each byte of its data. */
const EXTENSIONS = new Map<number, readonly [number, number]>([
  [EXT.date, [96, 0]],
  [EXT.binary, [192, 1]],
  [EXT.bigint, [0, 64]],
  [EXT.set, [128, 0]],
  [EXT.map, [128, 0]],
  [EXT.target, [128, 0]],
  [EXT.regexp, [128, 0]],
  [EXT.error, [COST.error, 0]],
  [EXT.table, [1024, 0]],
])

/** An array or a map comes after these, and is the same value. */
const PREFIXES: readonly number[] = [EXT.set, EXT.map, EXT.target, EXT.regexp, EXT.error, EXT.table]

export const tooLarge = (name: string, memory: number, most = limit.memory): CommandTooLarge =>
  new CommandTooLarge(
    memory,
    most,
    `the ${name} takes over ${most} bytes of memory once decoded: split it into smaller ones${limit.remedy}`,
  )

/** A container whose parts come next. */
interface Open {
  /** Parts that are missing. */
  left: number
  /** The type of the extension before it. */
  readonly type: number | undefined
  /** In an object, the slots for keys that are whole numbers. */
  slots: number | undefined
}

/**
 * Estimates the memory that a command or a message takes once decoded, without decoding it. Throws `CommandTooLarge`
 * above `limit`, and other errors for bytes that no encoder writes.
 */
export function memoryOf(bytes: Uint8Array, start: number, end: number, name: string): number {
  const heads = new Heads(bytes, start, end)
  const all: Open[] = [{ left: 1, type: undefined, slots: undefined }]
  let memory = 0
  for (let open = all[0]; open !== undefined; open = all.at(-1)) {
    if (open.left-- === 0) {
      all.pop()
      continue
    }
    let kind = heads.next()
    const type = kind === KIND.extension ? heads.type : undefined
    memory += COST.slot + costOf(heads, kind, name) + costInside(open, heads, kind)
    if (memory > limit.memory) throw tooLarge(name, memory)
    if (type !== undefined && PREFIXES.includes(type)) {
      kind = heads.next()
      if (kind < KIND.list) throw new TypeError(`unexpected first byte ${heads.form} of a value`)
    }
    if (kind < KIND.list || heads.size === 0) continue
    if (all.length > MAX_DEPTH) throw new RangeError(`over ${MAX_DEPTH} values inside each other`)
    const isMap = kind === KIND.map
    const slots = isMap && type === undefined ? 0 : undefined
    all.push({ left: isMap ? 2 * heads.size : heads.size, type, slots })
  }
  return memory
}

function costOf({ size, type, tag }: Heads, kind: number, name: string): number {
  if (kind === KIND.scalar) return 0
  if (kind === KIND.text) return size
  if (kind === KIND.binary) return 2 * COST.object + size
  if (kind !== KIND.extension) return COST.object
  // Forty of them make a value that no schema, hash or JSON gets through. Only snapshots have them.
  const isTarget = type === EXT.target && tag !== MAP_IN_MESSAGE
  if (isTarget || type === EXT.pointer || type === EXT.record)
    throw new NotReplicable(name, 'a shared reference cannot be sent: repeat the value')
  const [own, eachByte] = EXTENSIONS.get(type) ?? [0, 0]
  return own + eachByte * size
}

/** What a value costs besides, because of its place. */
function costInside(open: Open, heads: Heads, kind: number): number {
  if (open.slots !== undefined) return open.left % 2 === 1 ? addSlots(open, heads, kind) : 0
  // V8 expands a class of characters, such as `\p{L}`, as it reads the source.
  if (open.type === EXT.regexp) return COST.pattern * heads.size
  if (open.type === EXT.set || open.type === EXT.map || open.type === EXT.target) return 16
  // The stack of an error repeats its name and message as text.
  const isNested = kind >= KIND.list || (kind === KIND.extension && heads.type === EXT.error)
  return open.type === EXT.error && open.left > 0 && isNested ? 8 * (heads.end - heads.at) : 0
}

function addSlots(open: Open, { bytes, at, size }: Heads, kind: number): number {
  const slots = open.slots!
  if (kind === KIND.text && (size > 4 || !isDigit(bytes[at - size]!))) return 0
  const index =
    kind === KIND.text
      ? Number(String.fromCharCode(...bytes.subarray(at - size, at)))
      : Math.min(slots + 1023, 5000)
  open.slots = slotsWith(slots, index)
  return COST.slot * (open.slots - slots)
}

/** V8 gives `{ 1000: x }` an array of 1,516 slots. It takes a hash table after a wider gap, or for a larger key. */
const slotsWith = (slots: number, index: number): number =>
  index >= slots && index < slots + 1024 && index <= 5000 ? Math.floor(1.5 * index) + 17 : slots

/** Keys that are whole numbers come first. */
function slotsOf(value: object): number {
  let slots = 0
  for (const key in value) {
    if (!isDigit(key.charCodeAt(0))) break
    slots = slotsWith(slots, Number(key))
  }
  return slots
}

export const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39

/** About what `memoryOf` counts for a value, without its parts. */
export function ownMemory(value: unknown): number {
  if (typeof value === 'string') return COST.slot + value.length
  if (typeof value === 'bigint') return COST.slot + 32 * value.toString(16).length
  if (typeof value !== 'object' || value === null) return COST.slot
  const isBinary = ArrayBuffer.isView(value) || value instanceof ArrayBuffer
  return COST.slot + COST.object + (isBinary ? value.byteLength : 0)
}

/** Throws `CommandTooLarge` for a value that is sure to exceed `limit`. */
export function checkMemory(root: unknown, name: string): void {
  const memory = memoryOfValue(root)
  if (memory > limit.memory) throw tooLarge(name, memory)
}

/**
 * The least that a copy of the value takes, counted until it exceeds `limit`. An object in two places counts twice, as
 * for the encoder and for a schema, but a large one is visited once. So forty levels of `[x, x]` end at once.
 */
export function memoryOfValue(root: unknown, parts = partsOf): number {
  let known: Map<object, number> | undefined
  /** `NaN` leaves a value that contains itself, or is very deep, to the encoder. */
  const visit = (value: unknown, depth: number): number => {
    let memory = ownMemory(value)
    if (typeof value !== 'object' || value === null) return memory
    const found = depth > 1000 ? NaN : known?.get(value)
    if (found !== undefined) return found
    if (depth > 8) (known ??= new Map()).set(value, NaN)
    if (isPlainObject(value)) memory += COST.slot * slotsOf(value)
    for (const part of parts(value)) {
      memory += visit(part, depth + 1)
      if (!(memory <= limit.memory)) return memory
    }
    if (memory > 4096) (known ??= new Map()).set(value, memory)
    else known?.delete(value)
    return memory
  }
  return visit(root, 0)
}

/** An object of a class has none here, because its `toJSON` may leave them out. */
export function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value)) return value as unknown[]
  if (isPlainObject(value)) return Object.values(value as Record<string, unknown>)
  return isInstance(value, Map) || isInstance(value, Set) ? value.values() : []
}
