// The only import of msgpackr. Its table of extensions is global, and the application may change it. So no value that
// goes through this file depends on that table, except for `Raw`, which the application cannot reach.
import type * as Msgpackr from 'msgpackr'
// @ts-expect-error This entry has no types. It never loads the addon, which reads some texts differently.
import library from 'msgpackr/index-no-eval'
import { RECORDS, type Purpose } from './format.ts'

const { addExtension, Packr, Unpackr, RESET_BUFFER_MODE } = library as typeof Msgpackr

/** Appends a value to the bytes that msgpackr is writing. */
export type Append = (value: unknown) => void

/** Where a head begins in msgpackr's memory. */
export interface Place {
  readonly target: Uint8Array
  readonly position: number
}

/** The bytes of a value before a place. When msgpackr needs more memory, it moves them to the start of that. */
export const offsetOf = ({ target, position }: Place, start: Place): number =>
  target === start.target ? position - start.position : position

/** A form that msgpackr lacks. It copies `head` and `data` as they are, then packs what `rest` appends. */
export class Raw {
  constructor(
    readonly head: readonly number[],
    readonly data?: Uint8Array,
    readonly rest?: (append: Append, place: Place) => void,
  ) {}
}
// An extension of the application for `Object` must not match.
Object.setPrototypeOf(Raw.prototype, null)

type Allocate = (size: number) => Place

/** msgpackr does not document the last two arguments, so its version is pinned. */
function packRaw({ head, data, rest }: Raw, allocate: Allocate, append: Append): void {
  const place = allocate(head.length + (data?.length ?? 0))
  const { target, position } = place
  for (let i = 0; i < head.length; i++) target[position + i] = head[i]!
  if (data !== undefined) target.set(data, position + head.length)
  rest?.(append, place)
}

// No byte names this type, so it takes none away from the application.
addExtension({ Class: Raw, type: 0x100, pack: packRaw as never })

const commands = new Packr({ useRecords: false, variableMapSize: true })
const trees = new Packr()
const graphs = /* @__PURE__ */ new Packr({ structuredClone: true })

/** msgpackr never shrinks its memory, so it gets new memory after a larger value. */
const LARGE_BYTES = 2 * 1024 * 1024

/** From this size on, filling the cache of keys again costs little beside the value. */
const MANY_KEYS_BYTES = 32 * 1024

/** Returns a view that is valid until the next call. The memory around it is not zeroed. */
export const pack = (value: unknown, purpose: Purpose): Uint8Array =>
  packWith(purpose === 'state' ? trees : commands, value)

/**
 * Packs a state with a pointer for each object that occurs again. Returns `undefined` if it has used all numbers of
 * records: msgpackr writes a pointer for keys that it has to repeat, which earlier releases cannot read.
 */
export function packWithPointers(value: unknown): Uint8Array | undefined {
  let records = 0
  const counted = new Raw([], undefined, (append) => {
    append(value)
    records = (graphs as unknown as { readonly structures: readonly unknown[] }).structures.length
  })
  const bytes = packWith(graphs, counted)
  return records < RECORDS ? bytes : undefined
}

function packWith(packr: Msgpackr.Packr, value: unknown): Uint8Array {
  const bytes = packr.pack(value, RESET_BUFFER_MODE)
  if (bytes.length > LARGE_BYTES) packr.useBuffer(Uint8Array.prototype.slice.call(bytes, 0, 8192))
  if (bytes.length > MANY_KEYS_BYTES) forgetKeys(packr)
  return bytes
}

/** msgpackr caches the keys of all records, which can take more memory than a state whose rows have ever new keys. */
function forgetKeys(packr: Msgpackr.Packr): void {
  const { structures } = packr as { readonly structures?: { transitions?: unknown } }
  if (structures) structures.transitions = Object.create(null)
}

// Version 0.1.0 read 64 bits in a command as a number, so its logs must replay that way.
const ofCommands = new Unpackr({ useRecords: false, int64AsType: 'number' })
const ofStates = new Unpackr({ mapsAsObjects: false })

/** msgpackr adds a field to `bytes`, and returns binary values of the same class: pass a plain view of your own. */
export const unpack = (bytes: Uint8Array, start: number, end: number, purpose: Purpose): unknown =>
  (purpose === 'state' ? ofStates : ofCommands).unpack(bytes, { start, end })

/** msgpackr needs no new views for values that are copied here, and caches names only in so few bytes. */
export const SMALL_BYTES = 179
const small = new Uint8Array(SMALL_BYTES)

/** Unpacks up to `SMALL_BYTES`, and changes nothing in `bytes`. They must contain no binary value. */
export function unpackSmall(
  bytes: Uint8Array,
  start: number,
  end: number,
  purpose: Purpose,
): unknown {
  const size = end - start
  // A view costs as much as the loop over 48 bytes.
  if (size > 48) small.set(bytes.subarray(start, end))
  else for (let i = 0; i < size; i++) small[i] = bytes[start + i]!
  return unpack(small, 0, size, purpose)
}
