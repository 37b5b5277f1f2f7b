// The rules of the machine are a stored format. They come in numbered sets, and the command `upgrade` switches to a set.
// Other files ask for a rule by its name. See docs/internals/coordination.md.

import { LEVELS } from 'rxraft/internal'

/** Each set with its row in the cluster's levels, and the last release that lacks it. Version 0.2 stores no number, which counts as 0. */
const SETS = {
  1: { level: 'coordinationRuleSet1', lastWithout: '0.2' },
  2: { level: 'coordinationRuleSet2', lastWithout: '0.2 with replicas' },
  3: { level: 'coordinationRuleSet3', lastWithout: '0.3 or earlier' },
  4: { level: 'coordinationRuleSet4', lastWithout: '0.5 or earlier' },
  5: { level: 'coordinationRuleSet5', lastWithout: '0.6 or earlier' },
  6: { level: 'coordinationRuleSet6', lastWithout: '0.7 or earlier' },
  7: { level: 'coordinationRuleSet7', lastWithout: '0.9 or earlier' },
} as const

export type RuleSet = keyof typeof SETS

/** Servers seal the cluster for these sets as soon as it uses coordination. The highest comes first. */
export const SETS_AT_FIRST_USE = [3, 2, 1] as const

/** Servers seal the cluster for these sets only when a call needs one. */
export const SETS_ON_REQUEST = [4, 5, 6] as const

/** Servers also switch to these sets once the cluster has their level for another reason. */
export const SETS_WITH_LEVEL = [5, 6, 7] as const

export const allSets = (): number[] => Object.keys(SETS).map(Number)

/** The level that keeps out the releases which lack a set. */
export const levelOf = (set: RuleSet): number => LEVELS[SETS[set].level]

/** The set from which each rule counts. */
export const SINCE = {
  // Release "0.2 with replicas".
  /** The machine checks commands as release 0.3 does. Later sets have such a row too. */
  commandsOf03: 1,
  /** A job keeps its times and its failure. */
  jobDetails: 1,
  queueTotals: 1,
  jitter: 1,
  maxLosses: 1,
  suspects: 1,
  keysTakeTurns: 1,
  /** Limits with one name and different `per` count separately. */
  windowPerDuration: 1,
  skipLostIds: 1,
  releasedClaimsInResults: 1,
  removedClaimsInResults: 1,
  sessionsOutlastElections: 1,
  addOnce: 1,
  bulkChanges: 1,
  deleteShared: 1,
  laterJobs: 1,
  queueEvents: 1,

  // Release 0.3.
  traces: 2,
  /** A queue records and reports its failed and lost jobs. */
  troubleReports: 2,
  readyAt: 2,
  timerLanes: 2,
  /** After a restore, a delay counts from the time when its job was added. */
  restoredDelays: 2,

  // Release 0.4.
  commandsOf05: 3,
  onceUntil: 3,
  replace: 3,
  /** `onceFor: 0` forgets a `once` without waiting for a tick. */
  onceForZero: 3,
  jobsByOnce: 3,
  refunds: 3,
  shortenWindows: 3,
  /** A command sees that a time is over before a tick has fired its timer. */
  dueTimes: 3,
  ticksKeepUp: 3,
  scheduleGaps: 3,
  isLastAttempt: 3,

  // Release 0.6.
  commandsOf06: 4,
  storedSchedules: 4,
  maxRunning: 4,

  // Release 0.7.
  commandsOf07: 5,
  immediately: 5,
  /** A command reads and removes a bounded number of rows. */
  boundedWork: 5,
  /** A queue records when it was paused or had no worker. */
  queueOutages: 5,
  /** `missed` applies to a firing until it starts. */
  missedUntilStart: 5,
  /** `overlap` decides when a firing could start, which is after its delay. */
  overlapAtStart: 5,
  /** The jobs of `repeat` follow `missed` and `overlap` as those of stored schedules do. */
  cronJobs: 5,
  droppedCounts: 5,
  overtaking: 5,
  scheduleJobCounts: 5,
  /** Stored schedules must fit the heaps that the servers report. */
  scheduleMemory: 5,
  /** Among many idle workers, a job wakes only the worker whose turn it is. */
  callWorkers: 5,

  // Release 0.8.
  commandsOf08: 6,
  scheduleBounds: 6,
  /** `callWorkers` also holds among few idle workers. */
  callFewWorkers: 6,
  /** The request of a worker can share the commit that adds its job. */
  requestsAhead: 6,

  // Release 0.10.
  commandsOf010: 7,
  /** `runAt` is a date, and not a delay. */
  dates: 7,
  /** A queue keeps each option until a worker names another value. */
  queueOptions: 7,
  /** While the holder of a lock is silent, its waiters must answer too. */
  rollCalls: 7,
  /** A job that is dropped as missed frees its `once`, which would swallow all later firings. */
  droppedOnce: 7,
} as const satisfies Record<string, RuleSet>

export type Rule = keyof typeof SINCE

/** Whether a machine with this set in force has a rule. */
export const allows = (set: number, rule: Rule): boolean => set >= SINCE[rule]

export const lastReleaseWithout = (rule: Rule): string => SETS[SINCE[rule]].lastWithout
