// What a server names when its memory runs short. Unlike the query `space`, it reads few rows whatever the size.

import { quoteName, type MemoryUse } from 'rxraft/internal'
import type { SpaceUse } from '../protocol.ts'
import { sizeOfSchedule } from './heap.ts'
import { jobsIn, sizeOf } from './jobs.ts'
import { ROW_BYTES, rowsOf, SAMPLE, usesOfQueue } from './space.ts'
import type { StoredState, TableName, Tables } from './tables.ts'

/** The longest queue is sought among so many. */
const MAX_QUEUES = 1000
const SAMPLED_QUEUES = 8

const UNSTARTED: Partial<Record<SpaceUse['kind'], readonly StoredState[]>> = {
  'waiting jobs': ['waiting', 'blocked'],
  'delayed jobs': ['delayed'],
}

/** A lower `onceFor` only helps before the jobs are done. */
function leavesOnce(tables: Tables, queue: string, kind: SpaceUse['kind']): boolean {
  const jobs = (UNSTARTED[kind] ?? []).flatMap((state) => jobsIn(tables, queue, state, SAMPLE))
  return jobs.some(({ once, onceUntil }) => once !== undefined && onceUntil === undefined)
}

export function memoryUses(tables: Tables, countOf: (table: TableName) => number): MemoryUse[] {
  const useOf = (table: TableName, unit: string, sizes: readonly number[] = []): MemoryUse => {
    const each = ROW_BYTES + sizes.reduce((sum, size) => sum + size, 0) / (sizes.length || 1)
    return { name: 'coordination', count: countOf(table), unit, bytes: each * countOf(table) }
  }
  const longest = tables.queues
    .scan([], MAX_QUEUES)
    .sort((a, b) => rowsOf(b) - rowsOf(a))
    .slice(0, SAMPLED_QUEUES)
    .flatMap((queue) => usesOfQueue(tables, queue))
    .map(({ kind, queue, count, bytes }) => ({
      name: `the queue ${quoteName(queue!)}`,
      count,
      unit: kind,
      bytes,
      ...(leavesOnce(tables, queue!, kind) && {
        remedy:
          'leave their `once` texts in memory for a while, so lower the option onceFor of work first, if duplicates may get in sooner',
      }),
    }))
  const inOtherQueues = (all: MemoryUse): MemoryUse => {
    const named = longest.filter(({ unit }) => unit.endsWith(all.unit))
    const count = named.reduce((left, use) => left - use.count, all.count)
    const bytes = (all.bytes * count) / (all.count || 1)
    return { ...all, count, unit: `${all.unit} in many queues`, bytes }
  }
  const shared = tables.shared.scan([], SAMPLE).map(({ value }) => value?.length ?? 0)
  const schedules = tables.storedSchedules.scan([], SAMPLE).map(sizeOfSchedule)
  return [
    ...longest,
    inOtherQueues(useOf('jobs', 'jobs', tables.jobs.scan([], SAMPLE).map(sizeOf))),
    inOtherQueues(useOf('storedSchedules', 'schedules', schedules)),
    useOf('shared', 'shared values', shared),
    useOf('queues', 'queues'),
    useOf('schedules', 'schedules'),
    useOf('windows', 'limits'),
    {
      ...useOf('once', '`once` texts'),
      remedy: 'outlast their jobs by the option onceFor of work',
    },
    useOf('locks', 'locks'),
  ]
}
