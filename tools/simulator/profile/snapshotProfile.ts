import type { Prng } from '../../../extensions/testing/prng.ts'
import type { StoreOptions } from '../workload/store.ts'

/** Random snapshot settings of one run. */
export interface SnapshotProfile {
  readonly options: Required<
    Pick<StoreOptions, 'snapshotEntries' | 'snapshotBytes' | 'snapshotTailBytes'>
  >
  /** Bytes per chunk when a snapshot is read. */
  readonly chunkBytes: number
  /** Bytes that each snapshot has in addition to the store. */
  readonly paddingBytes: number
}

/**
 * Draws the settings. They range from a snapshot after each entry to almost none, and from small states to
 * large ones.
 */
export function drawSnapshotProfile(chance: Prng): SnapshotProfile {
  const isLarge = chance.is(0.1)
  return {
    options: {
      // Write large snapshots less often, to keep the run short.
      snapshotEntries: randomMagnitude(chance, isLarge ? 30 : 1, isLarge ? 300 : 100),
      snapshotBytes: randomMagnitude(chance, isLarge ? 2_000 : 100, 50_000),
      snapshotTailBytes: chance.is(0.5) ? 0 : randomMagnitude(chance, 1, 5_000),
    },
    chunkBytes: isLarge
      ? randomMagnitude(chance, 50_000, 500_000)
      : randomMagnitude(chance, 50, 5_000),
    paddingBytes: isLarge ? randomMagnitude(chance, 100_000, 700_000) : 0,
  }
}

/** A random whole number, with all magnitudes equally likely. */
const randomMagnitude = (chance: Prng, min: number, max: number): number =>
  Math.round(min * (max / min) ** chance.next())
