// A program is plain data, so that each release can run it, and a failure can shrink and print it.

import type { Proof, ServiceStep } from './services/steps.ts'

export type Part = 'shop' | 'blog'

/** Views and commands have keys below this number. */
export const KEYS = 4

export interface Program {
  /**
   * - `promises` runs in virtual time, with the timeouts of production, and settles all promises after each timer.
   * - `busy` does too, but each run of a view takes time, so that views run in slices. It has no faults and no frames.
   * - `marbles` is a marble test, whose faults are diagrams.
   */
  readonly time: 'promises' | 'busy' | 'marbles'
  readonly cluster: 'cluster' | 'productionCluster'
  readonly size: number
  /** The first two have only the shop, and the next two both parts. Those with jobs take the steps in `services`. */
  readonly machine:
    'reducer' | 'defineMachine' | 'combine' | 'combine with main' | 'jobs' | 'jobs in SQLite'
  /** Gives the program a page. Its lines then have no frames. */
  readonly proof?: Proof
  /** The servers whose addresses the page has. Default: all. */
  readonly known?: readonly string[]
  readonly options: Options
  readonly steps: readonly Step[]
  readonly end: number
  readonly claim?: Claim
}

export interface Options {
  readonly behavesLike?: '0.8'
  readonly pureQueries?: boolean
  readonly forward?: boolean
  readonly leaseReads?: boolean
  readonly maxOpenProposals?: number
  readonly maxOpenQueries?: number
  readonly maxSessions?: number
  readonly snapshotEntries?: number
  readonly snapshotTailBytes?: number
}

/** What a marble test expects of a server's leader. Without a flaw, the diagram is that of a first run. */
export interface Claim {
  readonly via: 'expectLeader' | 'expectStream'
  readonly on: string
  readonly flaw?: 'wrong column' | 'unused crash$' | 'early end'
}

export type Step = { readonly at: number } & (
  Call | Fault | ServiceStep | { readonly do: 'nextDay' }
)

export type Call = {
  readonly on: string
  readonly part: Part
  /** Unsubscribes or aborts after so many ms. */
  readonly cancel?: number
} & (Views | Stream | Consume | Write | Read | Operate)

export interface Views {
  readonly do: 'views'
  readonly via: 'select' | 'liveQuery' | 'rowsOf'
  readonly count: number
  readonly readsClock?: boolean
}

export interface Stream {
  readonly do: 'stream'
  readonly via:
    | 'commits$'
    | 'leader$'
    | 'role$'
    | 'state$'
    | 'drain$'
    | 'follow'
    | 'commitsFrom'
    | 'leaderChanges'
    | 'whileLeader'
}

/** Subscribes on all servers. */
export interface Consume {
  readonly do: 'consume'
  readonly after: 0 | 'now'
  readonly results: boolean
  /** The handler throws for so many ms, and then takes `takes` ms for each commit. */
  readonly failsFor: number
  readonly takes: number
}

export interface Write {
  readonly do: 'write'
  /** `await` sends each command after the result of the previous one. All others send them at once. */
  readonly via:
    'await' | 'apply' | 'promises' | 'propose' | 'submit' | 'ordered submit' | 'operator'
  /** A number adds one to that key. */
  readonly commands: readonly (number | 'changes nothing' | 'throws' | 'unknown' | 'too large')[]
  readonly timeout?: number
}

export interface Read {
  readonly do: 'read'
  readonly via: 'read' | 'query' | 'operator'
  /** The query for a key that does not exist throws. */
  readonly keys: readonly number[]
  readonly consistency: 'linearizable' | 'stale' | { within: number } | { atLeast: number }
  readonly timeout?: number
}

export interface Operate {
  readonly do: 'operate'
  readonly via: 'transfer' | 'snapshot' | 'readIndex' | 'stop'
}

const FAULTS = ['crash', 'restart', 'isolate', 'heal', 'cut', 'mend', 'slowDisk'] as const

export interface Fault {
  readonly do: (typeof FAULTS)[number]
  readonly on: string
}

export const isFault = (step: Step): boolean => FAULTS.some((it) => it === step.do)

export const hasJobs = ({ machine }: Program): boolean => machine.startsWith('jobs')

export const idsOf = (size: number): string[] => [...'abcde'.slice(0, size)]

export const isCombined = ({ machine }: Pick<Program, 'machine'>): boolean =>
  machine.startsWith('combine')

/** What a program has seen. */
export interface Line {
  /** 0 in a `busy` program. */
  readonly frame: number
  /** The step that has subscribed or called. */
  readonly step: Step | undefined
  /** Which of the step's views, commands or servers. */
  readonly item: number | string
  readonly event: string
  readonly value: unknown
}

export type Trace = readonly Line[]
