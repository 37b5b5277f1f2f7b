import { EXT, FIRST_RECORD, FORM, RECORDS, WHOLE_DEPTH, type Purpose } from './format.ts'
import { Heads, KIND } from './heads.ts'
import { SMALL_BYTES, unpack, unpackSmall } from './msgpackr.ts'
import { Reader } from './reader.ts'
import type { Detached } from './tables.ts'
import { isOrdinaryText } from './utf8.ts'

export function decode(
  bytes: Uint8Array,
  start: number,
  end: number,
  purpose: Purpose,
  detached?: Detached,
): unknown {
  const size = end - start
  const heads = new Heads(bytes, start, end)
  const isWhole = skip(heads, 1, purpose, purpose === 'state' ? [] : undefined) && heads.at === end
  if (isWhole && size <= SMALL_BYTES && !heads.hasBinary)
    return unpackSmall(bytes, start, end, purpose)
  const view = new Uint8Array(bytes.buffer, bytes.byteOffset + start, size)
  return isWhole
    ? unpack(view, 0, size, purpose)
    : new Reader(new Heads(view, 0, size), purpose, detached).read()
}

/** Skips `count` values, and returns whether msgpackr can unpack them whole. Only a state has `records`: their sizes. */
function skip(
  heads: Heads,
  count: number,
  purpose: Purpose,
  records: number[] | undefined,
  depth = 0,
): boolean {
  if (depth > WHOLE_DEPTH) return false
  for (let i = 0; i < count; i++) {
    const kind = heads.next()
    const { bytes, form, size, at } = heads
    let parts = 0
    if (kind === KIND.text) {
      if (!isOrdinaryText(bytes, at - size, at, purpose !== 'command')) return false
    } else if (kind === KIND.list) parts = size
    else if (kind === KIND.map) parts = 2 * size
    else if (kind !== KIND.extension) parts = records?.[form] ?? 0
    else if (records === undefined || !isRecord(heads)) return false
    else parts = 2 * (records[heads.tag] = heads.expect(KIND.list))
    if (parts > 0 && !skip(heads, parts, purpose, records, depth + 1)) return false
  }
  return true
}

/** Records are the only extension that an application cannot replace in msgpackr. */
const isRecord = ({ form, type, tag }: Heads): boolean =>
  form === FORM.fix1 && type === EXT.record && tag >= FIRST_RECORD && tag < FIRST_RECORD + RECORDS
