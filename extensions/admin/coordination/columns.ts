import type {
  JobInfo,
  LockInfo,
  QueueInfo,
  ScheduleInfo,
  StoredSchedule,
} from 'rxraft/coordination'
import { capitalize, formatClock, formatCount, formatDuration } from '../overview/view/format.ts'

// The tables of the command line and the dashboard, so that both agree in every word.

export const JOB_STATES = ['waiting', 'delayed', 'running', 'failed', 'done'] as const

/** The jobs that an operator sees first. */
export const SHOWN_STATES = ['running', 'failed'] as const

/** Body of `GET /jobs`. */
export interface JobList {
  readonly jobs: readonly JobInfo[]
  readonly more: boolean
}

/** Body of `GET /schedules`. A `next` of 0 means that no server has worked it out yet. */
export interface ScheduleList {
  readonly schedules: readonly StoredSchedule[]
  readonly more: boolean
}

export type Column<T> = readonly [heading: string, cell: (row: T, now: number) => string]

export const QUEUE_COLUMNS: readonly Column<QueueInfo>[] = [
  ['Queue', ({ name, isPaused }) => (isPaused ? `${name} (paused)` : name)],
  ...JOB_STATES.map((state): Column<QueueInfo> => [
    capitalize(state),
    (queue) => formatCount(state === 'done' ? queue.completed : queue[state]),
  ]),
]

/** Such as `3 missed, 1 overlapped`. */
const droppedColumns = (rows: readonly Dropping[]): Column<Dropping>[] =>
  rows.some(({ dropped }) => dropped) ? [['Dropped firings', formatDropped]] : []

type Dropping = Pick<QueueInfo, 'dropped'>

export const DROP_REASONS = ['missed', 'overlapped', 'replaced'] as const

const formatDropped = ({ dropped }: Dropping): string =>
  DROP_REASONS.flatMap((why) => (dropped?.[why] ? `${formatCount(dropped[why])} ${why}` : [])).join(
    ', ',
  )

/** These come last, and only where they are in use, so that no column changes its place. */
export const extraQueueColumns = (queues: readonly QueueInfo[]): Column<QueueInfo>[] =>
  queues.some(({ maxRunning, schedules, dropped }) => maxRunning ?? schedules ?? dropped)
    ? [
        ['Max running', ({ maxRunning }) => (maxRunning ? formatCount(maxRunning) : '-')],
        ['Schedules', ({ schedules = 0 }) => formatCount(schedules)],
        ...droppedColumns(queues),
      ]
    : []

export const extraJobColumns = (jobs: readonly JobInfo[]): Column<JobInfo>[] =>
  jobs.some(({ schedule }) => schedule) ? [['Schedule', ({ schedule = '' }) => schedule]] : []

/** A queue with the jobs that it has finished in a second, lately. */
export type QueueRow = QueueInfo & { readonly rate?: number | undefined }

const formatAge = (since: number | undefined, now: number): string =>
  since === undefined ? '' : formatDuration(Math.max(0, now - since))

/** The dashboard has these too. Programs read the columns of the command line by their places. */
export const PACE_COLUMNS: readonly Column<QueueRow>[] = [
  ['Oldest', ({ oldestAddedAt }, now) => formatAge(oldestAddedAt, now)],
  [
    'Done/s',
    ({ rate }) =>
      rate === undefined ? '' : rate < 10 ? rate.toFixed(1) : formatCount(Math.round(rate)),
  ],
]

export const AGE_COLUMN: Column<JobInfo> = ['Age', ({ addedAt }, now) => formatAge(addedAt, now)]

export const scheduleColumns = (schedules: readonly ScheduleInfo[]): Column<ScheduleInfo>[] => [
  ['Schedule', ({ name }) => name],
  ['When', ({ expression, timeZone }) => `${expression} ${timeZone}`],
  ['Last firing', ({ last }, now) => formatLast(last, now)],
  ['Next firing', ({ next }, now) => formatNext(next, now)],
  ...droppedColumns(schedules),
]

export const storedScheduleColumns = (
  schedules: readonly StoredSchedule[],
): Column<StoredSchedule>[] => [
  ['Schedule', ({ name }) => name],
  [
    'When',
    ({ when, timeZone }) =>
      typeof when === 'string' ? `${when} ${timeZone}` : `every ${when.every / 1000} s`,
  ],
  ['Last job', ({ last }, now) => formatLast(last, now)],
  ['Next firing', ({ next }, now) => (next === 0 ? 'not known yet' : formatNext(next, now))],
  ['Value', ({ value }) => shortJson(value)],
  ...droppedColumns(schedules),
  ...(schedules.some(({ startAt, endAt }) => (startAt ?? endAt) !== undefined) ? BOUNDS : []),
]

const BOUNDS: readonly Column<StoredSchedule>[] = [
  ['Starts', ({ startAt }) => formatBound(startAt)],
  ['Ends', ({ endAt }) => formatBound(endAt)],
]

const formatBound = (at: number | undefined): string =>
  at === undefined ? '' : `${new Date(at).toDateString().slice(4)} ${formatClock(at)}`

const formatLast = (last: number | undefined, now: number): string =>
  last ? `${formatDuration(now - last)} ago` : 'never'

const formatNext = (next: number | undefined, now: number): string =>
  next ? `${formatWait(next - now)}, at ${formatClock(next)}` : 'never'

/** Milliseconds after its time from which a firing probably has no subscriber. */
const OVERDUE = 5_000

function formatWait(ms: number): string {
  if (ms > 0) return `in ${formatDuration(ms)}`
  return -ms < OVERDUE ? 'now' : `overdue by ${formatDuration(-ms)}`
}

export const LOCK_COLUMNS: readonly Column<LockInfo>[] = [
  ['Lock', ({ name, kind }) => (kind === 'leader' ? `${name} (leader)` : name)],
  ['Held by', ({ holder }) => holder],
  ['Fence', ({ fence }) => String(fence)],
  ['Waiting', ({ waiting }) => formatCount(waiting)],
]

export const JOB_COLUMNS: readonly Column<JobInfo>[] = [
  ['Job', ({ id }) => String(id)],
  ['State', ({ state }) => state],
  ['Attempt', ({ attempt }) => String(attempt)],
  ['Value', ({ value }) => shortJson(value)],
  [
    'Worker or error',
    ({ holder, progress, error, dueAt }, now) =>
      holder === undefined
        ? [dueAt && formatDue(dueAt, now), error].filter(Boolean).join(': ')
        : holder + (progress === undefined ? '' : `, at ${shortJson(progress)}`),
  ],
]

/** Such as `due in 5 minutes, at 12:07:06`, or with the date if it is further away. */
function formatDue(at: number, now: number): string {
  const day = at - now < 86_400_000 ? '' : `${new Date(at).toDateString().slice(4)} `
  return at > now ? `due in ${formatDuration(at - now)}, at ${day}${formatClock(at)}` : 'due now'
}

const MAX_VALUE_LENGTH = 48

function shortJson(value: unknown): string {
  const text = value === undefined ? '' : JSON.stringify(value)
  return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH - 1)}…` : text
}
