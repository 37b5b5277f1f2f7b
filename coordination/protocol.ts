// Commands stay in logs for ever: add types and optional fields, and change none.

/** The name of the part in `combine`. Commands, queries and topics travel as `[PART, value]`. */
export const PART = 'coordination'

/** At most `max` in a window of `per` ms. */
export interface Rate {
  readonly per: number
  readonly max: number
}

export interface JobOptions {
  /** Jobs with the same key run one at a time, in the order in which they were added. Default: none. */
  readonly key?: string | undefined
  /** Milliseconds before the job may start. Default: 0. */
  readonly delay?: number | undefined
  /** Adds nothing if the queue remembers a job with this text, and returns that job's id. Default: none. */
  readonly once?: string | undefined
  /** Higher priorities start first, from -1,000,000 to 1,000,000. Default: 0. */
  readonly priority?: number | undefined
  /** The job fails for good after this many errors. Default: 3. */
  readonly attempts?: number | undefined
  /** Milliseconds before the first retry. Doubles with each further one, up to an hour. Default: 1,000. */
  readonly backoff?: number | undefined
}

/** Values of users are bytes, which the machine never decodes. */
export interface NewJob extends JobOptions {
  readonly value: Uint8Array
}

/** How an attempt ended: with a result if the job is done. */
export interface Report {
  readonly id: number
  readonly fence: number
  readonly result?: Uint8Array
  readonly error?: string
  /** No retry can help. */
  readonly isFinal?: boolean
}

/** A process that holds locks or jobs. Its first claim opens the session. */
export interface SessionInfo {
  readonly id: string
  readonly label: string
  readonly timeout: number
}

/** The cluster checks a session this often within its timeout, and the process renews it as often. */
export const CHECKS_PER_TIMEOUT = 5
/** A session that only waits for locks has a timeout this many times as long. */
export const WAITING_FACTOR = 20

export type LockKind = 'lock' | 'leader'
export type JobState = 'waiting' | 'delayed' | 'running' | 'done' | 'failed'

export interface JobInfo<T = unknown, R = unknown, P = unknown> {
  readonly id: number
  readonly state: JobState
  readonly value: T
  readonly key: string | undefined
  readonly priority: number
  /** How often the job was started. */
  readonly attempt: number
  /** The label of the process that runs the job. */
  readonly holder: string | undefined
  readonly progress: P | undefined
  readonly result: R | undefined
  /** The latest error. For a job that is done: why its result could not be stored. */
  readonly error: string | undefined
}

export type EncodedJob = JobInfo<Uint8Array, Uint8Array, Uint8Array>

export type TakenJob = readonly [
  id: number,
  fence: number,
  attempt: number,
  value: Uint8Array,
  key: string | undefined,
]

/** The jobs that a queue has in each state. */
export interface QueueInfo extends Readonly<Record<JobState, number>> {
  readonly name: string
  /** All jobs that were ever done, including those that the queue no longer keeps. */
  readonly completed: number
  readonly isPaused: boolean
}

/** Times are milliseconds since 1970. */
export interface ScheduleInfo {
  readonly name: string
  readonly expression: string
  readonly timeZone: string
  readonly last: number | undefined
  /** Lies in the past while no process subscribes. */
  readonly next: number | undefined
}

export interface LockInfo {
  readonly kind: LockKind
  readonly name: string
  /** The label of the process. */
  readonly holder: string
  readonly fence: number
  readonly waiting: number
}

export interface Overview {
  readonly queues: readonly QueueInfo[]
  readonly schedules: readonly ScheduleInfo[]
  readonly locks: readonly LockInfo[]
}

export interface LimitResult {
  readonly allowed: boolean
  /** What the window still allows. */
  readonly left: number
  /** Milliseconds until the window ends, up to a second too many; 0 if allowed. */
  readonly retryAfter: number
}

/** A shared value. Version 0 has no value. */
export interface Versioned {
  readonly version: number
  readonly value?: Uint8Array
}

/** The time of the log. */
export interface Clock {
  /** Milliseconds, as of the latest tick. */
  readonly now: number
  readonly ticks: number
  /** The number of the latest timer. */
  readonly timers: number
  /** When the next tick is needed; `Infinity` without timers. */
  readonly wakeAt: number
}

interface Named {
  readonly name: string
}

interface JobAddress extends Named {
  readonly id: number
}

/** The fields and the result of each command. */
interface Commands {
  tick: [Omit<Clock, 'wakeAt'> & { term: number }, undefined]
  renew: [{ session: SessionInfo }, { held: number[]; waiting: number[] }]
  release: [{ session: SessionInfo; fences: readonly number[] }, undefined]
  acquire: [Named & { kind: LockKind; session: SessionInfo }, { fence: number; isHeld: boolean }]
  add: [Named & { jobs: readonly NewJob[] }, number[]]
  work: [
    Named & {
      session: SessionInfo
      reports: readonly Report[]
      take: number
      keep: number
      onceFor: number
      limit?: Rate | undefined
    },
    /** `states` has the new state for each report, or `undefined` if it came too late. */
    { states: (ReportedState | undefined)[]; jobs: TakenJob[]; hasMore: boolean },
  ]
  progress: [JobAddress & { fence: number; progress: Uint8Array }, undefined]
  observe: [JobAddress, JobChange]
  retry: [JobAddress, boolean]
  remove: [JobAddress, boolean]
  pause: [Named & { isPaused: boolean }, undefined]
  limit: [Named & Rate & { cost: number }, LimitResult]
  /** The result is the present value if it does not have the expected version. */
  set: [Named & { value: Uint8Array; version?: number }, Versioned | undefined]
  /** `after` is the time up to which no firing is left. */
  schedule: [Named & Timetable & { after: number }, { after: number }]
  fire: [
    Named & Timetable & { due: number; add?: { queue: string; job: NewJob } | undefined },
    { after: number; fence?: number },
  ]
  unschedule: [Named, boolean]
}

export type ReportedState = 'done' | 'delayed' | 'failed'
type Timetable = Pick<ScheduleInfo, 'expression' | 'timeZone' | 'next'>

/** The fields and the result of each query. */
interface Queries {
  clock: [object, Clock]
  /** `name` is a prefix. */
  overview: [Named, Overview]
  counts: [Named, QueueInfo]
  job: [JobAddress, { job: EncodedJob | undefined }]
  jobs: [Named & { state: JobState; limit: number }, EncodedJob[]]
  holder: [Named & { kind: LockKind }, { lock: LockInfo | undefined }]
  shared: [Named, Versioned]
}

export interface JobChange {
  readonly id: number
  /** Orders the changes of a job. */
  readonly version: number
  readonly job: EncodedJob | undefined
}

/** What the changes of each topic contain. */
export interface Topics {
  /** Jobs can be taken again. */
  queue: true
  job: JobChange
  /** The fence of the new holder, or 0. */
  lock: number
  leader: number
  shared: Versioned
}

export interface Topic<T extends keyof Topics = keyof Topics> extends Named {
  readonly type: T
}

export interface Change extends Topic {
  readonly detail: Topics[keyof Topics]
}

export type CommandType = keyof Commands
export type Command<T extends CommandType = CommandType> = {
  [K in T]: { readonly type: K } & Readonly<Commands[K][0]>
}[T]
export type ResultOf<T extends CommandType> = Commands[T][1]

export type QueryType = keyof Queries
export type Query<T extends QueryType = QueryType> = {
  [K in T]: { readonly type: K } & Readonly<Queries[K][0]>
}[T]
export type QueryResult<T extends QueryType = QueryType> = Queries[T][1]

/** The result of a command, with what servers need to wake processes and to keep the time. */
export interface Result<T extends CommandType = CommandType> {
  readonly value: ResultOf<T>
  readonly changes?: readonly Change[]
  readonly clock?: Clock
}

/** Whether a command, query or topic is one for coordination. */
export const isForPart = (value: unknown): value is readonly [typeof PART, unknown] =>
  Array.isArray(value) && value[0] === PART

/** The names that a command, query or topic touches, to check a client's rights. For `overview`, the prefix. */
export function namesIn(request: Command | Query | Topic): readonly string[] {
  if (request.type === 'fire' && request.add !== undefined) return [request.name, request.add.queue]
  return 'name' in request ? [request.name] : []
}
