import { checkQuery } from '../checks.ts'
import type {
  EncodedJob,
  JobsQuery as Page,
  LockInfo,
  LockKind,
  Overview,
  Query,
  QueryResult,
  QueueInfo,
} from '../protocol.ts'
import { cronJobOf } from '../protocol.ts'
import { allows, type Rule } from '../rules.ts'
import { addCounts, isHidden, visibleJob } from './hidden.ts'
import {
  cursorOf,
  describeJob,
  idsAfter,
  idsAt,
  jobsIn,
  sizeOf,
  waitingByPriority,
} from './jobs.ts'
import { idByOnce } from './once.ts'
import { dueSchedules, findSchedule, listSchedules, nextFirings } from './scheduleQueries.ts'
import { sharedOf } from './shared.ts'
import { grows, spaceUses, surplus } from './space.ts'
import type { JobRow, Key, LockRow, QueueRow, Table, Tables } from './tables.ts'
import { dueOf } from './timers.ts'
import { countersOf, freeSlots, hasWork, queueOf } from './transaction.ts'

/** A list ends after about this many bytes, so that it fits into a response. */
const MAX_LIST_BYTES = 1024 * 1024
/** The search for the oldest job looks at this many priorities. */
const MAX_PRIORITIES = 100
/** A list ends after it has passed this many hidden jobs. */
const MAX_HIDDEN = 10_000
/** A step of a list passes this many jobs of its `offset`. */
const JOBS_PER_STEP = 2000
/** A step of an overview reads this many rows of each kind. */
const ROWS_PER_STEP = 256

/** Only `askInSteps` gets one, and hides it from its caller. */
interface Step {
  readonly rest: Partial<Query>
  readonly found?: Overview
}

/** A query without `askInSteps` gets the whole answer at once. */
const takesSteps = (query: Query): boolean => 'inSteps' in query

export function answerQuery(tables: Tables, query: Query): QueryResult {
  checkQuery(query)
  return answer(tables, query) as QueryResult
}

function answer(tables: Tables, query: Query): QueryResult | Step {
  switch (query.type) {
    case 'clock':
      return countersOf(tables).clock
    case 'overview':
      return overview(tables, query)
    case 'counts':
      return describeQueue(tables, queueOf(tables, query.name))
    case 'job':
      return findJob(tables, query.name, query.id)
    case 'jobByOnce': {
      const { clock, rules = 0 } = countersOf(tables)
      const state = { tables, clock, allows: (rule: Rule) => allows(rules, rule) }
      return findJob(tables, query.name, idByOnce(state, query.name, query.once))
    }
    case 'jobs':
    case 'laterJobs':
    case 'jobsAfter':
      return isFar(tables, query) ? skipJobs(tables, query) : listJobs(tables, query)
    case 'holder':
      return { lock: listLocks(tables, tables.locks.scan([query.kind, query.name]))[0] }
    case 'shared':
      return sharedOf(tables, query.name)
    case 'storedSchedule':
      return findSchedule(tables, query)
    case 'storedSchedules':
      return listSchedules(tables, query, MAX_LIST_BYTES)
    case 'hasSchedules':
      return tables.schedulesByNext.scan([], 1).length > 0
    case 'hasCronJobs':
      return tables.schedules.scan([], 1).length > 0
    case 'dueSchedules':
      return dueSchedules(tables, query)
    case 'origins':
      return tables.sessions
        .scan([])
        .flatMap(({ origin, isGone }) => (origin && !isGone ? [origin] : []))
    case 'space':
      return spaceUses(tables)
    case 'surplus':
      return surplus(tables)
    case 'grows':
      return grows(tables, query.command)
  }
}

const sorted = <T extends { readonly name: string }>(rows: T[]): T[] =>
  [...rows].sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))

function overview(tables: Tables, query: Query<'overview'>): Overview | Step {
  const { name: start, after = [] } = query
  const limit = takesSteps(query) ? ROWS_PER_STEP : undefined
  const read = <T>(table: Table<T>, prefix: Key, last?: string): T[] => {
    // A client's rights were checked only for `start`.
    const from =
      last && last.startsWith(start) ? [...prefix, last, Number.MAX_SAFE_INTEGER] : undefined
    return table.scanNames(prefix, start, limit, from)
  }
  const readLocks = (kind: LockKind, last?: string): LockRow[] => {
    const rows = read(tables.locks, [kind], last)
    if (rows.length !== limit) return rows
    const { name, fence } = rows.at(-1)!
    return rows.concat(tables.locks.scan([kind, name], undefined, [kind, name, fence + 1]))
  }
  const lists = [
    read(tables.queues, [], after[0]),
    read(tables.schedules, [], after[1]),
    readLocks('leader', after[2]),
    readLocks('lock', after[3]),
  ] as const
  const [queues, schedules, leaders, locks] = lists
  const firings = queues.some(({ schedules }) => schedules)
    ? nextFirings(tables, ROWS_PER_STEP)
    : undefined
  const found = {
    queues: sorted(queues).map((queue): QueueInfo => {
      const cronJob = cronJobOf(queue.name)
      const nextFiring =
        firings?.get(queue.name) ?? (cronJob ? tables.schedules.get([cronJob])?.next : undefined)
      return { ...describeQueue(tables, queue), ...(nextFiring !== undefined && { nextFiring }) }
    }),
    schedules: sorted(schedules).map(({ name, expression, timeZone, last, next, dropped }) => ({
      ...{ name, expression, timeZone, last, next },
      ...(dropped && { dropped: { ...dropped } }),
    })),
    locks: sorted(listLocks(tables, leaders.concat(locks))),
  }
  if (lists.every(({ length }) => length < (limit ?? Infinity))) return found
  return { found, rest: { after: lists.map((rows, i) => rows.at(-1)?.name ?? after[i] ?? '') } }
}

function describeQueue(tables: Tables, stored: QueueRow): QueueInfo {
  const queue = addCounts(stored, stored.hidden, -1)
  const { name, waiting, blocked, delayed, running, done, failed, completed, isPaused } = queue
  const heads = waiting > 0 ? headsOf(tables, name) : []
  const behindKeys = blocked > 0 ? jobsIn(tables, name, 'blocked', 1) : []
  const oldestAddedAt = earliest([...heads, ...behindKeys].map(({ addedAt }) => addedAt))
  const readySince = earliest(heads.map(({ readyAt, addedAt }) => readyAt ?? addedAt))
  // No job runs while the only slot passes to the next worker.
  const waitingSince = running === 0 ? Math.max(readySince, queue.freedAt ?? 0) : readySince
  // While the window of a worker's limit is open, the jobs may wait for its end.
  const isUnattended =
    hasWork(queue) &&
    running === 0 &&
    freeSlots(tables, queue) > 0 &&
    tables.windows.get(['rate', name]) === undefined
  return {
    ...{ name, waiting: waiting + blocked, delayed, running, done, failed, completed, isPaused },
    ...(queue.maxRunning && { maxRunning: queue.maxRunning }),
    ...(queue.schedules && { schedules: queue.schedules }),
    ...(queue.dropped && { dropped: { ...queue.dropped } }),
    ...(oldestAddedAt < Infinity && { oldestAddedAt }),
    ...(waitingSince < Infinity && !isPaused && { waitingSince }),
    ...(isUnattended && { isUnattended }),
    ...(queue.lostAt !== undefined && { lostAt: queue.lostAt }),
    ...(queue.totals && { totals: { ...queue.totals } }),
  }
}

const earliest = (times: (number | undefined)[]): number =>
  Math.min(...times.map((time) => time ?? Infinity))

/** The first waiting job of each priority. */
function headsOf(tables: Tables, name: string): JobRow[] {
  const heads: JobRow[] = []
  for (const job of waitingByPriority(tables, name, 1)) if (heads.push(job) > MAX_PRIORITIES) break
  return heads
}

function findJob(tables: Tables, name: string, id: number | undefined): QueryResult<'job'> {
  const job = id === undefined ? undefined : visibleJob(tables, name, id)
  return { job: job && showJob(tables, name, job) }
}

/** Adds what no result of a command may contain, since the rules fix those. */
function showJob(tables: Tables, name: string, job: JobRow): EncodedJob {
  const dueAt = job.state === 'delayed' ? dueAtOf(tables, name, job) : undefined
  const { once } = job
  return {
    ...describeJob(tables, job),
    ...(dueAt !== undefined && { dueAt }),
    ...(once && { once }),
  }
}

function dueAtOf(tables: Tables, name: string, job: JobRow): number | undefined {
  const timer = tables.timers.get(['job', name, job.id])!
  if (timer.isDate) return timer.time
  const due = dueOf(tables, timer)
  const { now, wall } = countersOf(tables).clock
  if (due < Infinity) return wall === undefined ? undefined : wall + due - now
  // The next tick starts the timer. Until then, only the first delay has a known beginning.
  return job.attempt === 0 && job.addedAt !== undefined ? job.addedAt + timer.time : undefined
}

function idsOfPage(tables: Tables, page: Page): number[] {
  const { name, state, limit, offset = 0 } = page
  if (page.type === 'jobsAfter') {
    const states = state === 'waiting' ? ([state, 'blocked'] as const) : [state]
    return idsAfter(tables, name, states, page.after, offset + limit).slice(offset)
  }
  const queue = queueOf(tables, name)
  const ids = idsAt(tables, queue, state, offset, limit)
  if (state !== 'waiting') return ids
  const amongBlocked = Math.max(0, offset - queue.waiting)
  return ids.concat(idsAt(tables, queue, 'blocked', amongBlocked, limit - ids.length))
}

function* jobsOfPage(tables: Tables, page: Page): Generator<JobRow> {
  const { name, limit, offset = 0 } = page
  const queue = queueOf(tables, name)
  const range = queue.sweeps ? { offset: 0, limit: offset + limit + MAX_HIDDEN } : { offset }
  let place = range.offset
  for (const id of idsOfPage(tables, { ...page, ...range })) {
    const job = tables.jobs.get([name, id])!
    if (!isHidden(tables, queue, job) && place++ >= offset) yield job
    if (place === offset + limit) return
  }
}

/** Whether a page is more than a step away from each place that it can count from. */
function isFar(tables: Tables, page: Page): boolean {
  const { type, name, state, offset = 0 } = page
  if (!takesSteps(page) || offset <= JOBS_PER_STEP) return false
  const queue = queueOf(tables, name)
  const count = queue[state] + (state === 'waiting' ? queue.blocked : 0)
  return type === 'jobsAfter' || Boolean(queue.sweeps) || count - offset > JOBS_PER_STEP
}

function skipJobs(tables: Tables, page: Page): Step | [] {
  const [last] = jobsOfPage(tables, { ...page, offset: JOBS_PER_STEP - 1, limit: 1 })
  const offset = page.offset! - JOBS_PER_STEP
  return last ? { rest: { type: 'jobsAfter', after: cursorOf(last), offset } } : []
}

function listJobs(tables: Tables, page: Page): EncodedJob[] {
  const jobs: EncodedJob[] = []
  let bytes = 0
  for (const job of jobsOfPage(tables, page)) {
    bytes += sizeOf(job)
    if (bytes > MAX_LIST_BYTES && jobs.length > 0) break
    jobs.push({ ...showJob(tables, page.name, job), cursor: cursorOf(job) })
  }
  return jobs
}

function listLocks(tables: Tables, rows: readonly LockRow[]): LockInfo[] {
  const locks: (Omit<LockInfo, 'waiting'> & { waiting: number })[] = []
  for (const { kind, name, fence, session } of rows) {
    const last = locks.at(-1)
    if (last?.kind === kind && last.name === name) last.waiting++
    else
      locks.push({ kind, name, holder: tables.sessions.get([session])!.label, fence, waiting: 0 })
  }
  return locks
}
