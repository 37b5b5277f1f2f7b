import { EXT, FIRST_RECORD, FORM, RECORDS, WHOLE_DEPTH, type Purpose } from './format.ts'
import { Heads, KIND } from './heads.ts'
import { COST, isDigit, memoryOf } from './memory.ts'
import { SMALL_BYTES, unpack, unpackSmall } from './msgpackr.ts'
import { Reader } from './reader.ts'
import type { Detached } from './tables.ts'
import { isOrdinaryText } from './utf8.ts'

/** Gets the memory that a request would take, before it is decoded. Throws to refuse the request. */
interface Meter {
  reserve(id: number, name: string, memory: number): void
}

/** The request that is being decoded. The node may come from another copy of this package than its listener. */
const request = ((globalThis as Record<symbol, unknown>)[Symbol.for('rxraft.request')] ??= {
  meter: undefined,
  name: '',
  id: 0,
}) as { meter: Meter | undefined; name: string; id: number }

export const decoded = ((globalThis as Record<symbol, unknown>)[Symbol.for('rxraft.decoded')] ??= {
  memory: 0,
}) as {
  /** Grows by about the memory of each decoded value, without its texts and bytes. */
  memory: number
  /** Returns whether the same bytes would now give more compact objects: see `wideObjects.ts`. */
  learnShapes?: (value: unknown, bytes: number) => boolean
}

/**
 * Decodes bytes from another process, within the limits of `memoryOf`. Entries of a log have no limits. The meter is no
 * argument of `decode`, because an application's codec may stand between, and call the default codec.
 */
export function decodeRequest<T>(
  codec: { decode(bytes: Uint8Array): T },
  bytes: Uint8Array,
  name: string,
  meter: Meter,
  id: number,
): T {
  request.meter = meter
  request.name = name
  request.id = id
  try {
    return codec.decode(bytes)
  } finally {
    request.meter = undefined
  }
}

/** Plain values up to this length take too little memory to be measured. */
const UNMEASURED_BYTES = 256

export function decode(
  bytes: Uint8Array,
  start: number,
  end: number,
  purpose: Purpose,
  detached?: Detached,
): unknown {
  const size = end - start
  let heads = new Heads(bytes, start, end)
  const isWhole = skip(heads, 1, purpose, purpose === 'state' ? [] : undefined) && heads.at === end
  const { meter } = request
  if (meter !== undefined && (!isWhole || heads.hasIndexes || size > UNMEASURED_BYTES))
    meter.reserve(request.id, request.name, memoryOf(bytes, start, end, request.name))
  for (let isFirst = true; ; isFirst = false) {
    let value: unknown
    if (isWhole && size <= SMALL_BYTES && !heads.hasBinary)
      value = unpackSmall(bytes, start, end, purpose)
    else {
      const view = new Uint8Array(bytes.buffer, bytes.byteOffset + start, size)
      if (!isWhole) heads = new Heads(view, 0, size)
      value = isWhole ? unpack(view, 0, size, purpose) : new Reader(heads, purpose, detached).read()
    }
    if (isFirst && decoded.learnShapes?.(value, size)) continue
    decoded.memory += heads.memory
    return value
  }
}

/** Skips `count` values, and returns whether msgpackr can unpack them whole. Only a state has `records`: their sizes. */
function skip(
  heads: Heads,
  count: number,
  purpose: Purpose,
  records: number[] | undefined,
  depth = 0,
  isMap = false,
): boolean {
  if (depth > WHOLE_DEPTH) return false
  for (let i = 0; i < count; i++) {
    const kind = heads.next()
    const { bytes, form, size, at } = heads
    if (isMap && i % 2 === 0 && (kind !== KIND.text || isDigit(bytes[at - size]!))) {
      heads.hasIndexes = true
      if (kind !== KIND.text || size <= 4) heads.memory += COST.indexes
    }
    let parts = 0
    if (kind === KIND.text) {
      if (!isOrdinaryText(bytes, at - size, at, purpose !== 'command')) return false
    } else if (kind === KIND.binary && purpose === 'state') return false
    else if (kind === KIND.list) parts = size
    else if (kind === KIND.map) parts = 2 * size
    else if (kind !== KIND.extension) parts = records?.[form] ?? 0
    else if (records === undefined || !isRecord(heads) || bytes[at] === FORM.fix4) return false
    else {
      parts = 2 * (records[heads.tag] = heads.expect(KIND.list))
      // The object may have no prototype.
      if (heads.form === FORM.list32) return false
    }
    if (parts > 0 && !skip(heads, parts, purpose, records, depth + 1, kind === KIND.map))
      return false
  }
  return true
}

/** Records are the only extension that an application cannot replace in msgpackr. */
const isRecord = ({ form, type, tag }: Heads): boolean =>
  form === FORM.fix1 && type === EXT.record && tag >= FIRST_RECORD && tag < FIRST_RECORD + RECORDS
