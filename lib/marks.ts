import { LENGTH_BYTES, type Batch } from './batch.ts'
import type { Log } from './log.ts'
import type { Index, Term } from './types.ts'

/**
 * What an empty entry says about a consumer or an upgrade. Releases that do not know a mark ignore it. Logs contain
 * these fields, in this order: do not rename them.
 */
export type Mark = ConsumerMark | { readonly failedUpgrade: Index }

export type ConsumerMark = { readonly consumer: string } &
  /** It has handled the entries up to here. `null` removes the consumer. */
  (
    | { readonly index: Index | null }
    /** Unless it has a position, it begins after this entry. */
    | { readonly isNew: true }
    /** The leader of this term calls the handler for this entry. */
    | { readonly begins: Index }
    /** The attempts of these terms have ended no process. */
    | { readonly survived: readonly Term[] }
  )

const PATTERN =
  /^\{(?:"consumer":"[^"\\]+",(?:"index":(?:\d+|null)|"isNew":true|"begins":\d+|"survived":\[(?:\d+(?:,\d+)*)?\])|"failedUpgrade":\d+)\}$/
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()]
/** The first letters of the first fields, after `{"`. */
const INITIALS = encoder.encode('cf')

export const isMark = (value: unknown): value is Mark => PATTERN.test(JSON.stringify(value))

export const encodeMark = (mark: Mark): Uint8Array => encoder.encode(JSON.stringify(mark))

export function markIn({ kind, bytes }: Batch): Mark | undefined {
  if (kind !== 'noop' || !INITIALS.includes(bytes[LENGTH_BYTES + 2]!)) return undefined
  const text = decoder.decode(bytes.subarray(LENGTH_BYTES))
  return PATTERN.test(text) ? (JSON.parse(text) as Mark) : undefined
}

/** Whether a later entry of the log, up to `last`, says that the upgrade at `index` has failed. */
export function isMarkedAsFailed({ batches, length }: Log, index: Index, last = Infinity): boolean {
  for (let i = length - 1; i >= 0 && batches[i]!.index > index; i--) {
    const isOfUpgrade = batches[i]!.bytes[LENGTH_BYTES + 2] === INITIALS[1]
    const mark = isOfUpgrade && batches[i]!.index <= last ? markIn(batches[i]!) : undefined
    if (mark !== undefined && 'failedUpgrade' in mark && mark.failedUpgrade === index) return true
  }
  return false
}
