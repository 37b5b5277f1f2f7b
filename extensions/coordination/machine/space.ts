// What a server at its limit needs to know.

import type { Command, JobState, NewJob, QueryResult, SpaceUse } from '../protocol.ts'
import { costOf, sizeOfSchedule } from './heap.ts'
import { idsAt, jobsIn, sizeOf } from './jobs.ts'
import { windowOf } from './limits.ts'
import { isBusy } from './schedules.ts'
import type { QueueRow, Tables } from './tables.ts'
import { countersOf, queueOf } from './transaction.ts'

/** Roughly the memory of a row with its keys, without the data of users. */
export const ROW_BYTES = 500
/** The first jobs of a state stand for the size of all. */
export const SAMPLE = 16
const MAX_USES = 10
/** Rows without a counter are counted up to this number. */
const MAX_ROWS = 100_000
/** Only so many queues are sampled. */
const MAX_QUEUES = 1000

const longestQueues = ({ queues }: Tables, length: (queue: QueueRow) => number): QueueRow[] =>
  queues
    .scan([], MAX_ROWS)
    .sort((a, b) => length(b) - length(a))
    .slice(0, MAX_QUEUES)

export const rowsOf = ({
  waiting,
  blocked,
  delayed,
  running,
  done,
  failed,
  schedules = 0,
}: QueueRow) => waiting + blocked + delayed + running + done + failed + schedules

/** Locks and running jobs end with their processes, and done jobs with the retention, so they do not count. */
export function grows(tables: Tables, command: Command): boolean {
  const { type } = command
  if (type === 'add' || type === 'runSchedule') return true
  if (type === 'setSchedule' || type === 'setBoundedSchedule') {
    const known = tables.storedSchedules.get([command.name, command.schedule])
    return !known || sizeOfSchedule({ ...command, name: known.name }) > sizeOfSchedule(known)
  }
  if (type === 'set')
    return command.value.length > (tables.shared.get([command.name])?.value?.length ?? -1)
  if (type === 'limit')
    return command.cost > 0 && tables.windows.get(windowOf(tables, command)) === undefined
  if (type === 'schedule') return tables.schedules.get([command.name]) === undefined
  if (type === 'fire') {
    const { add, unlessBusy, timing } = command
    const keepsOneJob = unlessBusy === true && timing?.missed !== 'all'
    return add !== undefined && !keepsOneJob && isBusy(queueOf(tables, add.queue))
  }
  const isIdleWorker = type === 'work' && command.reports.length === 0
  return (
    (isIdleWorker || type === 'pause' || type === 'listen' || type === 'setMaxRunning') &&
    tables.queues.get([command.name]) === undefined
  )
}

/** Code bounds the number of workers and cron jobs, and a refusal would only leave them waiting. It would end a schedule of version 0.2. */
const isForStream = (command: Command): boolean =>
  ['schedule', 'work', 'listen'].includes(command.type) ||
  (command.type === 'fire' && !('process' in command || 'at' in command))

const bytesOf = ({ value, key = '', once = '', trace = '' }: NewJob): number =>
  2 * ROW_BYTES + value.length + 2 * (key.length + once.length) + trace.length

/** About the memory that a command adds, or 0 if a full server lets it pass. */
export function addedBy(tables: Tables, command: Command): number {
  if (!grows(tables, command) || isForStream(command)) return 0
  if (command.type === 'add') return command.jobs.reduce((sum, job) => sum + bytesOf(job), 0)
  if (command.type === 'setSchedule' || command.type === 'setBoundedSchedule')
    return costOf({ ...command, name: command.schedule })
  return 2 * ROW_BYTES + (command.type === 'set' ? command.value.length : 0)
}

const useOf = <T>(kind: SpaceUse['kind'], rows: T[], size: (row: T) => number): SpaceUse => ({
  kind,
  count: rows.length,
  bytes: rows.reduce((sum, row) => sum + ROW_BYTES + size(row), 0),
})

function useOfState(tables: Tables, queue: QueueRow, state: JobState): SpaceUse {
  const count = queue[state] + (state === 'waiting' ? queue.blocked : 0)
  const jobs =
    count === 0 ? [] : jobsIn(tables, queue.name, queue[state] > 0 ? state : 'blocked', SAMPLE)
  const { kind, bytes } = useOf(`${state} jobs`, jobs, sizeOf)
  return { kind, queue: queue.name, count, bytes: Math.round((bytes / (jobs.length || 1)) * count) }
}

function useOfSchedules(tables: Tables, { name, schedules: count = 0 }: QueueRow): SpaceUse {
  const rows = count === 0 ? [] : tables.storedSchedules.scan([name], SAMPLE)
  const { kind, bytes } = useOf('schedules', rows, sizeOfSchedule)
  return { kind, queue: name, count, bytes: Math.round((bytes / (rows.length || 1)) * count) }
}

export const usesOfQueue = (tables: Tables, queue: QueueRow): SpaceUse[] =>
  (['waiting', 'delayed', 'running', 'done', 'failed'] as const)
    .map((state) => useOfState(tables, queue, state))
    .concat(useOfSchedules(tables, queue))

export function spaceUses(tables: Tables): SpaceUse[] {
  const { shared, timers, schedules } = tables
  return [
    ...longestQueues(tables, rowsOf).flatMap((queue) => usesOfQueue(tables, queue)),
    useOf('shared values', shared.scan([], MAX_ROWS), ({ value }) => value!.length),
    useOf('limits', timers.scan(['limit'], MAX_ROWS), ({ subject }) => subject[1].length),
    useOf(
      '`once` texts',
      timers.scan(['once'], MAX_ROWS),
      ({ subject }) => String(subject[2]).length,
    ),
    useOf('schedules', schedules.scan([], MAX_ROWS), ({ name }) => name.length),
  ]
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, MAX_USES)
}

/** Done jobs below this size are not why a server is full, and their results may still be awaited. */
const MIN_SURPLUS_BYTES = 2 ** 20

/** The older half of the done jobs, in the queues where they take the most space. */
export function surplus(tables: Tables): QueryResult<'surplus'> {
  const uses = longestQueues(tables, ({ done }) => done)
    .filter(({ done }) => done > 1)
    .map((queue) => ({ queue, bytes: useOfState(tables, queue, 'done').bytes }))
  const total = uses.reduce((sum, { bytes }) => sum + bytes, 0)
  // Version 0.2 has no `removeAll`.
  if (total < MIN_SURPLUS_BYTES || countersOf(tables).rules === undefined) return []
  return uses
    .filter(({ bytes }) => bytes >= total / uses.length)
    .map(({ queue }) => {
      const [id] = idsAt(
        tables,
        queue,
        'done',
        Math.min(Math.floor(queue.done / 2), MAX_ROWS) - 1,
        1,
      )
      return { name: queue.name, upTo: tables.jobs.get([queue.name, id!])!.order }
    })
}
