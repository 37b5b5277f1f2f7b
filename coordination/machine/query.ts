import { checkQuery } from '../checks.ts'
import type { EncodedJob, LockInfo, Overview, Query, QueryResult, QueueInfo } from '../protocol.ts'
import { describeJob, idsIn, jobsIn, sizeOf, waitingByPriority } from './jobs.ts'
import { sharedOf } from './shared.ts'
import { grows, spaceUses } from './space.ts'
import type { Key, QueueRow, Tables } from './tables.ts'
import { countersOf, queueOf } from './transaction.ts'

/** A list of jobs ends after about this many bytes, so that it fits into a response. */
const MAX_LIST_BYTES = 1024 * 1024
/** The search for the oldest job looks at this many priorities. */
const MAX_PRIORITIES = 100

export function answerQuery(tables: Tables, query: Query): QueryResult {
  checkQuery(query)
  switch (query.type) {
    case 'clock':
      return countersOf(tables).clock
    case 'overview':
      return overview(tables, query.name)
    case 'counts':
      return describeQueue(tables, queueOf(tables, query.name))
    case 'job': {
      const job = tables.jobs.get([query.name, query.id])
      return { job: job && describeJob(tables, job) }
    }
    case 'jobs':
    case 'laterJobs':
      return listJobs(tables, query)
    case 'holder':
      return { lock: listLocks(tables, [query.kind, query.name])[0] }
    case 'shared':
      return sharedOf(tables, query.name)
    case 'origins':
      return tables.sessions
        .scan([])
        .flatMap(({ origin, isGone }) => (origin && !isGone ? [origin] : []))
    case 'space':
      return spaceUses(tables)
    case 'grows':
      return grows(tables, query.command)
  }
}

function overview(tables: Tables, prefix: string): Overview {
  const select = <T extends { readonly name: string }>(rows: T[]): T[] =>
    rows
      .filter(({ name }) => name.startsWith(prefix))
      .sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
  return {
    queues: select(tables.queues.scan([])).map((queue) => describeQueue(tables, queue)),
    schedules: select(tables.schedules.scan([])).map(
      ({ name, expression, timeZone, last, next }) => ({ name, expression, timeZone, last, next }),
    ),
    locks: select(listLocks(tables, [])),
  }
}

function describeQueue(tables: Tables, queue: QueueRow): QueueInfo {
  const { name, waiting, blocked, delayed, running, done, failed, completed, isPaused } = queue
  const oldestAddedAt = waiting + blocked > 0 ? oldestIn(tables, name) : Infinity
  return {
    ...{ name, waiting: waiting + blocked, delayed, running, done, failed, completed, isPaused },
    ...(oldestAddedAt < Infinity && { oldestAddedAt }),
    ...(queue.totals && { totals: { ...queue.totals } }),
  }
}

function oldestIn(tables: Tables, name: string): number {
  const heads = jobsIn(tables, name, 'blocked', 1)
  for (const job of waitingByPriority(tables, name, 1)) if (heads.push(job) > MAX_PRIORITIES) break
  return Math.min(...heads.map(({ addedAt = Infinity }) => addedAt))
}

function listJobs(
  tables: Tables,
  { name, state, limit, offset = 0 }: Query<'jobs' | 'laterJobs'>,
): EncodedJob[] {
  const ids = idsIn(tables, name, state, offset + limit)
  const blocked =
    state === 'waiting' ? idsIn(tables, name, 'blocked', offset + limit - ids.length) : []
  const jobs: EncodedJob[] = []
  let bytes = 0
  for (const id of ids.concat(blocked).slice(offset)) {
    const job = tables.jobs.get([name, id])!
    bytes += sizeOf(job)
    if (bytes > MAX_LIST_BYTES && jobs.length > 0) break
    jobs.push(describeJob(tables, job))
  }
  return jobs
}

function listLocks(tables: Tables, prefix: Key): LockInfo[] {
  const locks: (Omit<LockInfo, 'waiting'> & { waiting: number })[] = []
  for (const { kind, name, fence, session } of tables.locks.scan(prefix)) {
    const last = locks.at(-1)
    if (last?.kind === kind && last.name === name) last.waiting++
    else
      locks.push({ kind, name, holder: tables.sessions.get([session])!.label, fence, waiting: 0 })
  }
  return locks
}
