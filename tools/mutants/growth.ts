import type { Mutant } from './mutant.ts'
import { shortLogs } from './settings.ts'

/** Snapshots on their way over links that reorder and lose. */
const unevenLinks = {
  ...shortLogs,
  faults: { kinds: ['partition', 'delay', 'reorder', 'lose'], every: 150, longest: 1_000 },
} as const

/** Defects in the window of a snapshot's chunks. */
export const growth: readonly Mutant[] = [
  {
    name: 'early-chunk-out-of-order',
    known: [],
    defect: 'A follower writes the chunk that arrived first, though one before it is missing.',
    file: 'lib/protocol/snapshots/receive.ts',
    find: 'early?.find(({ offset }) => offset === end)',
    replace: 'early?.[0]',
    setting: unevenLinks,
  },
]
