import { checkQuery } from '../checks.ts'
import type { EncodedJob, LockInfo, Overview, Query, QueryResult, QueueInfo } from '../protocol.ts'
import { describeJob, idsIn } from './jobs.ts'
import type { Key, QueueRow, Tables } from './tables.ts'
import { countersOf, queueOf } from './transaction.ts'

/** A list of jobs ends after about this many bytes, so that it fits into a response. */
const MAX_LIST_BYTES = 1024 * 1024

export function answerQuery(tables: Tables, query: Query): QueryResult {
  checkQuery(query)
  switch (query.type) {
    case 'clock':
      return countersOf(tables).clock
    case 'overview':
      return overview(tables, query.name)
    case 'counts':
      return describeQueue(queueOf(tables, query.name))
    case 'job': {
      const job = tables.jobs.get([query.name, query.id])
      return { job: job && describeJob(tables, job) }
    }
    case 'jobs':
      return listJobs(tables, query)
    case 'holder':
      return { lock: listLocks(tables, [query.kind, query.name])[0] }
    case 'shared':
      return tables.shared.get([query.name]) ?? { version: 0 }
  }
}

function overview(tables: Tables, prefix: string): Overview {
  const select = <T extends { readonly name: string }>(rows: T[]): T[] =>
    rows
      .filter(({ name }) => name.startsWith(prefix))
      .sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
  return {
    queues: select(tables.queues.scan([])).map(describeQueue),
    schedules: select(tables.schedules.scan([])).map(({ after: _, ...schedule }) => schedule),
    locks: select(listLocks(tables, [])),
  }
}

function describeQueue(queue: QueueRow): QueueInfo {
  const { name, waiting, blocked, delayed, running, done, failed, completed, isPaused } = queue
  return { name, waiting: waiting + blocked, delayed, running, done, failed, completed, isPaused }
}

function listJobs(tables: Tables, { name, state, limit }: Query<'jobs'>): EncodedJob[] {
  const ids = idsIn(tables, name, state, limit)
  const blocked = state === 'waiting' ? idsIn(tables, name, 'blocked', limit - ids.length) : []
  const jobs: EncodedJob[] = []
  let bytes = 0
  for (const id of [...ids, ...blocked]) {
    const job = describeJob(tables, tables.jobs.get([name, id])!)
    const { value, result, progress, error, key } = job
    for (const part of [value, result, progress, error, key]) bytes += part?.length ?? 0
    if (bytes > MAX_LIST_BYTES && jobs.length > 0) break
    jobs.push(job)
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
