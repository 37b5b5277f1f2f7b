import type { RaftOptions } from 'rxraft'

/** Flag and help of the options that a server passes on to its node. `npm run docs:reference` writes them. */
export const TUNING = {
  heartbeat: ['--heartbeat <ms>', 'interval between heartbeats; default: 50'],
  electionTimeout: [
    '--election-timeout <min-max>',
    'time without a leader before an election, in ms; default: 150-300, 850 more while the leader is connected, and more with a --max-value above 4 MiB',
  ],
  diskStall: [
    '--disk-stall <ms>',
    'a leader steps down if its disk does not respond for this long; default: 10 × the longest election timeout',
  ],
  catchUpRounds: [
    '--catch-up-rounds <n>',
    'rounds in which a new voter must catch up with the log; default: 10',
  ],
  snapshotEntries: [
    '--snapshot-entries <n>',
    'number of entries between two snapshots; default: 1000000',
  ],
  snapshotTailBytes: [
    '--snapshot-tail <bytes>',
    'size of the log to keep before a snapshot; default: 16777216',
  ],
  snapshotChunkBytes: [
    '--snapshot-chunk <bytes>',
    'size of the parts in which a snapshot is sent, from 4096 to 1048576 or --max-value; default: about 262144',
  ],
} as const

export type Tuning = Pick<RaftOptions<never, never, never>, keyof typeof TUNING>

/** Collects the options that have a value. */
export const tuningFrom = (valueOf: (name: keyof Tuning) => unknown): Tuning =>
  Object.fromEntries(
    (Object.keys(TUNING) as (keyof Tuning)[])
      .map((name) => [name, valueOf(name)] as const)
      .filter(([, value]) => value !== undefined),
  )
