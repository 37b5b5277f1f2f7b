// The names of objects. They say all that a leader needs to know, because it cannot read what it has encrypted.
import type { Index } from 'rxraft'

export const BACKUPS = 'rxraft-archive/backups/'
export const FORMAT = 1

/** The end of a key that `encrypted` has stored. */
export const ENCRYPTED = '.age'

/** What all parts of one backup have in their names. */
export interface BackupName {
  /** The identity of the cluster, with `-2` and so on after each time that it was rolled back. */
  readonly lineage: string
  /** Milliseconds since 1970. The backup has every write that was acknowledged before. */
  readonly time: number
  readonly index: Index
  /** Tells apart the attempts of two leaders. */
  readonly random: string
}

/** One object of a backup. */
export interface Part extends BackupName {
  readonly key: string
  /** From 1 on. */
  readonly number: number
  readonly isLast: boolean
  /** A crash has left this file in a folder before it was complete. */
  readonly isDraft: boolean
}

export function keyOf(name: BackupName, number: number, isLast: boolean): string {
  const { lineage, time, index, random } = name
  const stamp = new Date(time).toISOString().replace(/[-:.]/g, '')
  const part = `${String(number).padStart(6, '0')}${isLast ? '.last' : ''}`
  return `${BACKUPS}${lineage}/v${FORMAT}-${stamp}-${index}-${random}.${part}.gz`
}

const ANY_FORMAT = /^([\da-f]+(?:-\d+)?)\/v(\d+)-(.*)$/
const STAMP = /(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z/
const PART = /^(\d{8}T\d{9}Z)-(\d{1,16})-([\da-f]{8})\.(\d{6,})(\.last)?\.gz(?:\.age)?(\.new)?$/

/** Returns `undefined` for a file that is not of any archive. */
export function originOf(
  key: string,
): { lineage: string; format: number; rest: string } | undefined {
  const match = key.startsWith(BACKUPS) ? ANY_FORMAT.exec(key.slice(BACKUPS.length)) : null
  return match ? { lineage: match[1]!, format: Number(match[2]), rest: match[3]! } : undefined
}

/** Returns `undefined` for a key that this format does not write. */
export function partOf(key: string): Part | undefined {
  const origin = originOf(key)
  const [, stamp, index, random, number, last, draft] = PART.exec(origin?.rest ?? '') ?? []
  if (origin?.format !== FORMAT || stamp === undefined) return undefined
  const time = Date.parse(stamp.replace(STAMP, '$1-$2-$3T$4:$5:$6.$7Z'))
  if (Number.isNaN(time)) return undefined
  const name = { lineage: origin.lineage, time, index: Number(index), random: random! }
  return { ...name, key, number: Number(number), isLast: !!last, isDraft: !!draft }
}
