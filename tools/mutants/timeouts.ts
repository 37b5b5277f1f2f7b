import type { Mutant, Setting } from './mutant.ts'

const file = 'lib/protocol/additions/timeouts/grace.ts'

/** The timing of production, with leaders that crash, and others that are cut off for longer than the grace. */
const silentLeaders: Setting = {
  nodes: 3,
  seconds: 10,
  engine: { shortcuts: true },
  faults: { kinds: ['partition', 'crash', 'pause'], every: 500, aim: 0.7 },
  administration: { changes: 1e9, transfers: 1e9 },
}

const defects: readonly Omit<Mutant, 'known'>[] = [
  {
    name: 'no-grace-for-a-silent-leader',
    defect: 'A follower campaigns against a leader that only pauses.',
    file: 'operators/engine/effects/electionTimer.ts',
    find: ' + graceOfLeader(state)',
    replace: ' + 0 * graceOfLeader(state)',
  },
  {
    name: 'no-grace-for-a-silent-quorum',
    defect: 'A leader steps down while its followers still wait for it.',
    file: 'operators/engine/effects/quorumTimer.ts',
    find: ' + (config.grace ?? 0)',
    replace: '',
  },
  {
    name: 'any-crash-ends-the-grace',
    defect: "A follower takes the crash of another follower for its leader's.",
    file,
    find: ' || peer !== role.leader',
    replace: '',
  },
  {
    name: 'lease-lasts-through-the-grace',
    defect: 'A lease counts on the grace, though servers vote without it.',
    file: 'lib/protocol/reads.ts',
    find: 'newest.at + config.lease',
    replace: 'newest.at + config.lease + (config.grace ?? 0)',
    setting: {
      ...silentLeaders,
      engine: { shortcuts: true, leaseReads: true, maxClockDrift: 0.1 },
      faults: { kinds: ['partition'], every: 500, aim: 0.7 },
      // Eager clients would all hang in a write to the old leader, and none would read there.
      workload: { clients: 30, think: 600, keys: 1 },
    },
  },
]

/** Defects in how long servers wait for each other. */
export const timeouts: readonly Mutant[] = defects.map((defect) => ({
  known: [],
  setting: silentLeaders,
  ...defect,
}))
