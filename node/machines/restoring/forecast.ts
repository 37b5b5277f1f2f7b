// Estimates from its progress how much heap a restore or a replay needs, so it works for the data of any release.
import { FIRST_RECORD, FORM, RECORDS } from '../../../lib/codec/format.ts'
import { Heads, KIND } from '../../../lib/codec/heads.ts'

/** The heap that is alive after so many bytes of a snapshot or a log. */
export interface Sample {
  readonly done: number
  readonly heap: number
}

export interface Samples {
  readonly lowest: Sample
  readonly latest: Sample
}

/** Less growth than this share of the heap may be garbage, or commands in hand. */
const NOISE = 0.05

/** Bytes of heap for each further byte of data. */
export function growthOf({ lowest, latest }: Samples, limit: number): number {
  const [heap, done] = [latest.heap - lowest.heap, latest.done - lowest.done]
  return done > 0 && heap >= NOISE * limit ? heap / done : 0
}

/** By kind: bytes in V8 beside a value's slot and its data. */
const OVERHEAD = [0, 200, 20, 100, 48, 200]
const [SLOT, RECORD, DOUBLE, MAP_ENTRY] = [8, 32, 16, 40]

/** About the heap that a piece of a snapshot takes once it is decoded. The decoder reports bytes that are damaged. */
export function heapOfPiece(bytes: Uint8Array): number {
  const heads = new Heads(bytes, 0, bytes.length)
  let heap = 0
  try {
    while (heads.at < heads.end) heap += SLOT + heapOfHead(heads.next(), heads)
  } catch {
    return 0
  }
  return heap
}

function heapOfHead(kind: number, { form, size }: Heads): number {
  if (form >= FIRST_RECORD && form < FIRST_RECORD + RECORDS) return RECORD
  if (form === FORM.float64) return DOUBLE
  return OVERHEAD[kind]! + (kind === KIND.text ? size : kind === KIND.map ? MAP_ENTRY * size : 0)
}
