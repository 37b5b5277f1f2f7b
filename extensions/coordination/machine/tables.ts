import type { Outage } from '../outages.ts'
import type {
  Clock,
  DroppedFirings,
  DueSchedule,
  EncodedSchedule,
  JobState,
  LockKind,
  OnceUntil,
  Origin,
  QueueTotals,
  Rate,
  Retention,
  ScheduleInfo,
  Suspicion,
  Versioned,
} from '../protocol.ts'
import type { Gap } from './gaps.ts'

/** Numbers are whole, from 0 on, and sort by size. The order of strings differs between the stores, and decides only which portion of a large task comes first. */
export type Key = readonly (string | number)[]

/** A sorted map of immutable rows. The rules need no more, so they run in memory and on SQLite. */
export interface Table<V> {
  get(key: Key): V | undefined
  set(key: Key, row: V): void
  delete(key: Key): void
  /** Returns the first rows whose keys begin with `prefix`, from the key `from` on. Default: all of them. */
  scan(prefix: Key, limit?: number, from?: Key): V[]
  /** Like `scan` where numbers follow the prefix, but skips rows without reading them, and can count from the end. */
  page(prefix: Key, limit: number, offset: number, isFromEnd: boolean): V[]
  /** Like `scan` where a name follows the prefix, for the names that begin with `start`. `from` must have such a name. */
  scanNames(prefix: Key, start: string, limit?: number, from?: Key): V[]
}

/** The row of each table, with its key. Snapshots and databases store these names and fields. Version 0.2 has no optional ones. */
interface Rows {
  /** `[]` */
  counters: Counters
  /** `[...subject]` */
  timers: Timer
  /** `[0, number]` until a tick starts the timer, then `[1, due, number]`; for a date `[2, date, number]` */
  timerOrder: Timer
  /** `[...lane, ...key in timerOrder]`, for timers that were set with the rule `timerLanes`: see `timers.ts`. */
  laneOrder: Timer
  /** `[upTo]`, with the rule `dueTimes`, while a tick has left timers that it knew. */
  timerStarts: TimerStart
  /** `[session]` */
  sessions: SessionRow
  /** `[session, 'held', 'waiting' or 'removed', fence]` */
  claims: Claim
  /** `[kind, name, fence]`: the first one holds the lock. */
  locks: LockRow
  /** `[queue]` */
  queues: QueueRow
  /** `[queue, id]` */
  jobs: JobRow
  /** `[queue, state, rank, order]`: the id. */
  jobOrder: number
  /** `[queue, key, order]`: the id of each unfinished job with a key. */
  keyOrder: number
  /** `[queue, once]`: the id. */
  once: number
  /** `WindowKey`: how much of the window is used. */
  windows: number
  /** `[name]` */
  shared: Versioned
  /** `[name]` */
  schedules: ScheduleRow
  /** `[queue, name]` */
  storedSchedules: StoredScheduleRow
  /** `[next, number]` */
  schedulesByNext: ScheduleEntry
  /** `[after, number]`, to find the schedules that a wrong clock has moved ahead. */
  schedulesByAfter: ScheduleEntry
  /** `[queue, schedule, id]`: the id of each job that a stored schedule has added. */
  scheduledJobs: number
  /** `[queue, fence]`: removed jobs that count for `maxRunning` until their handlers end. */
  keptSlots: true
  /** `[queue, schedule]`: its jobs with `isCounted` that are not hidden. */
  scheduleCounts: StateCounts
  /** `[queue, schedule]`: its jobs up to this id count as removed. */
  hiddenJobs: number
}

export type ScheduleEntry = readonly [queue: string, name: string]

/** Each new timing draws a new `number`. */
export interface StoredScheduleRow
  extends EncodedSchedule, Omit<DueSchedule, 'delay' | 'mustWait'> {
  /** Times before `firedUpTo` that have not fired. */
  readonly gaps: readonly Gap[]
  /** 0 before the first job. */
  readonly lastJobId: number
  /** No job before this id matters to a later firing. Default: `lastJobId`. */
  readonly openFrom?: number
  /** The ids among which jobs may still wait for a former delay, and are not yet marked. */
  readonly overtakes?: readonly [from: number, to: number] | undefined
  /** The number of its jobs, with the rule `scheduleJobCounts`. */
  readonly added?: number
  readonly isCrowded?: boolean
  /** Its part of `scheduleBytes`. */
  readonly cost?: number
}

export interface ScheduleRow extends ScheduleInfo {
  readonly after: number
  /** The latest subscribers of this expression. */
  readonly processes?: readonly string[]
  /** The firing of another expression that waits for a defence of this one. */
  readonly challengedAt?: number | undefined
  /** Other expressions get no firing up to this time. */
  readonly defendedAt?: number
  /** Times before `after` that have not fired. */
  readonly gaps?: readonly Gap[]
}

export type TableName = keyof Rows
export type Tables = { readonly [N in TableName]: Table<Rows[N]> }

export const TABLE_NAMES: readonly TableName[] = [
  'counters',
  'timers',
  'timerOrder',
  'sessions',
  'claims',
  'locks',
  'queues',
  'jobs',
  'jobOrder',
  'keyOrder',
  'once',
  'windows',
  'shared',
  'schedules',
  'laneOrder',
  'timerStarts',
  'storedSchedules',
  'schedulesByNext',
  'schedulesByAfter',
  'scheduledJobs',
  'keptSlots',
  'scheduleCounts',
  'hiddenJobs',
]

/** An object that gets so many fields one by one becomes a slow dictionary. A copy of this one does not. */
const SHAPE = { ...Object.fromEntries(TABLE_NAMES.map((name) => [name, undefined])) }

export function createTables(create: (name: TableName) => Table<unknown>): Tables {
  const tables: Partial<Record<TableName, Table<unknown>>> = { ...SHAPE }
  for (const name of TABLE_NAMES) tables[name] = create(name)
  return tables as Tables
}

export interface Counters {
  readonly clock: Clock
  readonly fence: number
  readonly rules?: number
  /** New queues count on from here, so that none repeats an id of a deleted one. */
  readonly lastDeletedId?: number
  /** The version of all absent shared values: the index of the latest deletion. */
  readonly absentVersion?: number
  /** With the rule `dueTimes`, the number of the latest timer that a tick has known. */
  readonly knownTimers?: number
  /** The latest long time without a tick. */
  readonly tickGap?: Outage
  readonly heaps?: readonly (readonly [server: string, bytes: number])[]
  /** With the rule `scheduleMemory`, the memory that all stored schedules take once they have fired. */
  readonly scheduleBytes?: number
  /** The memory of their jobs that wait. Counted once a heap is known. */
  readonly waitingBytes?: number
  /** The last queue whose lane a tick has served, if further ones follow. */
  readonly servedQueue?: string | undefined
}

export type WindowKey =
  | readonly [type: 'limit' | 'rate', name: string]
  | readonly [type: 'limit', name: string, per: number]

export type FinishedState = 'done' | 'failed'

/** What a timer is for. Each subject has at most one timer. */
export type TimerSubject =
  | readonly [type: 'session', id: string]
  | readonly [type: 'job', queue: string, id: number]
  | readonly [type: 'once', queue: string, once: string]
  | readonly [type: 'listen' | 'trim', queue: string]
  | readonly [type: 'age', queue: string, state: FinishedState]
  | readonly [type: 'expire', queue: string, state: FinishedState, upToOrder: number]
  | readonly [type: 'sweep', queue: string, schedule: string]
  | WindowKey

export interface Timer {
  readonly subject: TimerSubject
  readonly number: number
  readonly isStarted: boolean
  /** When the timer is due; before its start, its length. */
  readonly time: number
  /** With the rule `dates`: `time` is a time on the wall, and not one of the log. */
  readonly isDate?: true
}

/** The timers up to a number count from this time, unless an earlier row covers them. */
export interface TimerStart {
  readonly upTo: number
  readonly at: number
}

export interface SessionRow {
  readonly id: string
  readonly label: string
  readonly timeout: number
  readonly isHolding: boolean
  /** Checks since its latest command. */
  readonly misses: number
  /** The term of its latest command or check. */
  readonly term: number
  readonly origin?: Origin
  /** A server has reported its process dead. */
  readonly isGone?: boolean
  /** It waits behind a silent holder, and has not answered yet. */
  readonly isCalled?: boolean
}

export interface LockRow {
  readonly kind: LockKind
  readonly name: string
  readonly fence: number
  readonly session: string
}

/** A lock or a job that a session holds or waits for. */
export type Claim =
  | LockRow
  | { readonly kind: 'job'; readonly name: string; readonly fence: number; readonly id: number }
  | RemovedJob

/** Keeps the key and the slot of a removed job taken until its handler has ended. */
export interface RemovedJob {
  readonly kind: 'removed'
  readonly name: string
  readonly fence: number
  readonly session: string
  readonly key: string | undefined
  readonly order: number
}

/** A `blocked` job waits for an earlier one with its key. Users see it as `waiting`. */
export type StoredState = JobState | 'blocked'

export type StateCounts = Readonly<Partial<Record<StoredState, number>>>

/** It concerns the jobs up to `lastId`. */
export interface QueueOutage extends Outage {
  readonly lastId: number
}

export interface QueueRow extends Record<StoredState, number> {
  readonly name: string
  lastId: number
  lastOrder: number
  completed: number
  isPaused: boolean
  retention?: Retention & { readonly keep: number }
  /** With the rule `queueOptions`, once a worker has named them. */
  onceFor?: number
  limit?: Rate | undefined
  /** Counted while the queue has a retention. */
  doneBytes?: number
  /** Waiting jobs that must run alone. */
  suspects?: number
  /** Workers with free slots, the longest without a job first. */
  idle?: readonly string[]
  totals?: QueueTotals
  hasListeners?: boolean
  lostAt?: number | undefined
  maxRunning?: number | undefined
  /** When a worker last freed a slot of `maxRunning`. */
  freedAt?: number | undefined
  /** The number of its stored schedules. */
  schedules?: number
  /** `repeat` or `schedule(…).run` has added a job that can be missed. */
  hasCronJobs?: boolean
  dropped?: DroppedFirings
  outages?: readonly QueueOutage[]
  /** The time of the latest firing. */
  lastDue?: number
  /** When a worker last asked for jobs. */
  askedAt?: number
  /** That worker would have taken more, and found none. */
  isAwaited?: boolean
  /** When an attempt or a window last ended without a request. */
  busyUntil?: number
  /** Until when jobs waited for their keys, and a worker had nothing to ask for. `Infinity` until that time is known. */
  blockedUntil?: number
  pausedAt?: number | undefined
  /** The workers that were woken for the jobs which can start. */
  called?: readonly string[] | undefined
  /** The latest worker has used up its limit. */
  isLimited?: boolean
  /** The number of its rows in `hiddenJobs`. */
  sweeps?: number
  /** The hidden jobs, which its other counts include. */
  hidden?: StateCounts
}

export interface JobRow {
  readonly id: number
  readonly state: StoredState
  readonly order: number
  readonly value: Uint8Array
  readonly key: string | undefined
  readonly once: string | undefined
  readonly priority: number
  readonly attempts: number
  readonly backoff: number
  readonly attempt: number
  readonly errors: number
  /** Attempts that ended with their session. */
  readonly losses: number
  readonly fence: number
  readonly session: string | undefined
  readonly progress: Uint8Array | undefined
  readonly result: Uint8Array | undefined
  readonly error: string | undefined
  /** Only observed jobs publish their changes. */
  readonly isObserved: boolean
  readonly jitter?: number
  readonly maxLosses?: number
  /** Its place among the waiting jobs, if it has waited for its key. */
  readonly place?: number | undefined
  /** It may have killed its workers, and runs alone. */
  readonly suspicion?: Suspicion | undefined
  readonly failure?: Uint8Array | undefined
  readonly addedAt?: number | undefined
  readonly startedAt?: number | undefined
  readonly finishedAt?: number | undefined
  /** When its latest delay ended, or an operator retried it. */
  readonly readyAt?: number | undefined
  /** With the rule `traces`, until the job is done. */
  readonly trace?: string | undefined
  /** With the rule `onceUntil`. */
  readonly onceUntil?: OnceUntil
  /** For the job of a stored schedule. */
  readonly firing?: { readonly schedule: string; readonly due: number }
  /** For a job of `repeat` or `schedule(…).run`. It is missed once an outage has lasted for `missedAfter` from `lateFrom` on. */
  readonly cron?: {
    readonly schedule: string
    /** With its delay. */
    readonly due: number
    readonly lateFrom: number
    readonly missedAfter: number
    /** It is missed only if the schedule has fired after this time. */
    readonly unlessLast?: number
  }
  /** When its delay began, if not at `addedAt`: it has fired late, or a later firing has taken it over. */
  readonly firedAt?: number
  /** `runSchedule` has asked for it, so it is never dropped. */
  readonly isRequested?: boolean
  /** It has a former delay of its schedule. It takes its key only after that, and is never dropped. */
  readonly isOvertaken?: boolean
  /** It is in `scheduleCounts`. */
  readonly isCounted?: boolean
}
