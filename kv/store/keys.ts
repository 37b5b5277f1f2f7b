import { MAX_NAME_BYTES } from '../../extensions/admin/names.ts'

/** Maximum length of a key, in bytes of UTF-8. */
export const MAX_KEY_BYTES = MAX_NAME_BYTES

/**
 * Compares keys by their UTF-8 bytes. JavaScript compares UTF-16 code units, which puts surrogate
 * pairs before U+E000 to U+FFFF.
 */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i)
    const y = b.charCodeAt(i)
    if (x !== y) return rankOf(x) - rankOf(y)
  }
  return a.length - b.length
}

/** Rank of a code unit in the order of UTF-8 bytes. */
const rankOf = (unit: number): number =>
  unit < 0xd800 ? unit : unit < 0xe000 ? unit + 0x2000 : unit - 0x800

const unitOf = (rank: number): number => (rank < 0xf800 ? rank + 0x800 : rank - 0x2000)

/** The code units that differ from their ranks. */
const HIGH = /[\ud800-\uffff]/
const ALL_HIGH = new RegExp(HIGH, 'g')

const mapHigh = (text: string, map: (unit: number) => number): string =>
  HIGH.test(text)
    ? text.replace(ALL_HIGH, (unit) => String.fromCharCode(map(unit.charCodeAt(0))))
    : text

/** Replaces each code unit by its rank, so that `<` orders the results as {@link compareKeys} orders the keys. */
export const toRanks = (key: string): string => mapHigh(key, rankOf)

export const fromRanks = (ranks: string): string => mapHigh(ranks, unitOf)
