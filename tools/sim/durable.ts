import type { Simulation } from '../simulator/simulate.ts'
import type { Setting } from '../mutants/mutant.ts'

/** Short runs of durable machines, dense in faults, with quick elections and small chunks. */
export const databases = {
  durable: true,
  nodes: 3,
  seconds: 1,
  engine: { electionTimeout: [80, 130], heartbeat: 40, snapshotEntries: 6, maxAppendBytes: 1024 },
  faults: { every: 300, longest: 300, early: 0 },
  workload: { clients: 4, think: 70, streams: 500 },
  administration: { changes: 500, transfers: 1_000 },
} as const satisfies Setting

const { durable, engine, faults, workload, administration } = databases

/** The same, as options of `simulate`. */
export const durableOptions: Omit<Simulation, 'nodes' | 'seed' | 'duration'> = {
  durable,
  faults,
  workload,
  administration,
  configure: (options) => ({ ...options, ...engine }),
}
