// A spec with a random search has the module tag `search`, so `npm run test:long` repeats it in full with new seeds.
import { TestRunner } from 'vitest'

/** Searches try the same values in every run, unless `SEED` asks for others. */
export const FIRST_SEED = Number(process.env['SEED'] ?? 1)

/** A search makes one in so many of its runs in `npm run test:slow`. */
const STRIDE = 8

export const seedsOf = (count: number): number[] =>
  Array.from({ length: count }, (_, i) => FIRST_SEED + i)

/** Returns `count`, or a part of it if the filter of this run leaves out the long and the release tier. */
export const runsOf = (count: number): number =>
  ['long', 'release'].some((tag) => TestRunner.matchesTags([tag]))
    ? count
    : Math.ceil(count / STRIDE)
