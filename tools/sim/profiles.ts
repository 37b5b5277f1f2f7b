import type { FaultEvent } from '../../testing/simulation/faults/faults.ts'
import { simulate, type Report } from '../../testing/simulation/simulate.ts'
import { databases, durableOptions } from './durable.ts'
import { simulateEverything } from './everything/everything.ts'

/** One run. `faults` replaces the schedule that the seed draws. */
export interface Run {
  readonly seed: number
  readonly nodes: number
  readonly duration: number
  readonly faults?: readonly FaultEvent[]
  readonly trace?: boolean
}

/** A kind of run, with its default size. */
export interface Profile {
  readonly nodes: number
  readonly seconds: number
  /** Whether a run takes a schedule of faults, so that a failure can be shrunk. */
  readonly canShrink: boolean
  readonly simulate: (run: Run) => Report | Promise<Report>
}

const short = { nodes: databases.nodes, seconds: databases.seconds }

export const profiles = {
  everything: { nodes: 3, seconds: 3, canShrink: true, simulate: simulateEverything },
  protocol: { nodes: 5, seconds: 30, canShrink: true, simulate },
  durable: {
    ...short,
    canShrink: true,
    simulate: (run) => simulate({ ...durableOptions, ...run }),
  },
  application: {
    ...short,
    canShrink: false,
    simulate: (run) => simulate({ ...run, application: true }),
  },
  subscribers: {
    ...short,
    canShrink: false,
    simulate: (run) => simulate({ ...run, subscribers: true }),
  },
} as const satisfies Record<string, Profile>

export type ProfileName = keyof typeof profiles
