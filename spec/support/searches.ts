// A spec with a random search has the module tag `search`, so `npm run test:long` repeats it in full with new seeds.
import { TestRunner } from 'vitest'

export function parseSeed(text = ''): number {
  if (/^\d{0,15}$/.test(text)) return text === '' ? 1 : Number(text)
  throw new Error(`SEED is "${text}": it should be a whole number, such as 7`)
}

/** Searches try the same values in every run, unless `SEED` asks for others. */
export const FIRST_SEED = parseSeed(process.env['SEED'])

/** A search makes one in so many of its runs in `npm run test:slow`. */
const STRIDE = 8

export const seedsOf = (count: number): number[] =>
  Array.from({ length: count }, (_, i) => FIRST_SEED + i)

/** Returns `count`, or a part of it if the filter of this run leaves out the long and the release tier. */
export const runsOf = (count: number): number =>
  ['long', 'release'].some((tag) => TestRunner.matchesTags([tag]))
    ? count
    : Math.ceil(count / STRIDE)
