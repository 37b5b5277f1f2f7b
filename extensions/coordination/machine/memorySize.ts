// The memory that coordination takes. Unlike the query `space`, this reads few rows whatever the size.

import { sizeOfSchedule } from './heap.ts'
import { sizeOf } from './jobs.ts'
import { ROW_BYTES, rowsOf, SAMPLE, usesOfQueue } from './space.ts'
import type { TableName, Tables } from './tables.ts'

/** The longest queues are sought among so many. */
const MAX_QUEUES = 1000
const SAMPLED_QUEUES = 8

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)

const bytesOf = (count: number, samples: readonly number[] = []): number =>
  count * (ROW_BYTES + sum(samples) / (samples.length || 1))

export function memorySize(tables: Tables, countOf: (table: TableName) => number): number {
  // Queues differ in their payloads, so the longest get samples of their own.
  const longest = tables.queues
    .scan([], MAX_QUEUES)
    .sort((a, b) => rowsOf(b) - rowsOf(a))
    .slice(0, SAMPLED_QUEUES)
    .flatMap((queue) => usesOfQueue(tables, queue))
  const inOtherQueues = (table: TableName, unit: string): number =>
    countOf(table) - sum(longest.map(({ kind, count }) => (kind.endsWith(unit) ? count : 0)))
  return sum([
    ...longest.map(({ bytes }) => bytes),
    bytesOf(inOtherQueues('jobs', 'jobs'), tables.jobs.scan([], SAMPLE).map(sizeOf)),
    bytesOf(
      inOtherQueues('storedSchedules', 'schedules'),
      tables.storedSchedules.scan([], SAMPLE).map(sizeOfSchedule),
    ),
    bytesOf(
      countOf('shared'),
      tables.shared.scan([], SAMPLE).map(({ value }) => value?.length ?? 0),
    ),
    bytesOf(sum((['queues', 'schedules', 'windows', 'once', 'locks'] as const).map(countOf))),
  ])
}
