import type { Batch } from '../batch.ts'
import { hasBatch, type Log } from '../log.ts'
import type { Index, Term } from '../types.ts'
import { controlIn, textIn } from './control.ts'
import { arePartVersions, type PartVersions } from './partVersions.ts'

/**
 * What an empty entry says about a consumer or an upgrade. Releases that do not know a mark ignore it. Logs contain
 * these fields, in this order: do not rename them.
 */
export type Mark = ConsumerMark | { readonly failedUpgrade: Index } | VersionsMark

interface VersionsMark {
  readonly partVersions: PartVersions
}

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

const isVersionsMark = (value: unknown): value is VersionsMark =>
  Object.keys(Object(value) as object).join() === 'partVersions' &&
  arePartVersions((value as VersionsMark).partVersions)

export const isMark = (value: unknown): value is Mark =>
  isVersionsMark(value) || PATTERN.test(JSON.stringify(value))

export const encodeMark = (mark: Mark): Uint8Array => new TextEncoder().encode(JSON.stringify(mark))

export function markIn(batch: Batch): Mark | undefined {
  if (batch.kind !== 'noop') return undefined
  const text = textIn(batch, 'consumerMark') || textIn(batch, 'upgradeMark')
  return PATTERN.test(text) ? (JSON.parse(text) as Mark) : undefined
}

/** False for most batches that are no `survived`, without decoding them. */
export const mayListTerms = ({ kind, bytes }: Batch): boolean =>
  kind === 'noop' && bytes[bytes.length - 2] === ']'.charCodeAt(0)

export function partVersionsIn(batch: Batch): PartVersions | undefined {
  if (controlIn(batch) !== 'versionsMark') return undefined
  try {
    const mark: unknown = JSON.parse(textIn(batch, 'versionsMark'))
    return isVersionsMark(mark) ? mark.partVersions : undefined
  } catch {
    return undefined
  }
}

/** Whether a later entry of the log, up to `last`, says that the upgrade at `index` has failed. */
export function isMarkedAsFailed(log: Log, index: Index, last = Infinity): boolean {
  const isItsMark = (batch: Batch): boolean => {
    const mark = controlIn(batch) === 'upgradeMark' ? markIn(batch) : undefined
    return mark !== undefined && 'failedUpgrade' in mark && mark.failedUpgrade === index
  }
  return hasBatch(log, isItsMark, index + 1, last)
}
