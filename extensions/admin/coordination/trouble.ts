import type { QueueInfo } from 'rxraft/coordination'
import { formatCount, formatDuration, formatList } from '../overview/view/format.ts'

/** Milliseconds. Workers take a job at once, unless all of them restart. */
const UNATTENDED = 10_000
/** Milliseconds of waiting that count as long, as in the alert `RxraftJobsWaiting`. */
const LONG_WAIT = 900_000
/** Milliseconds for which a lost attempt is news. */
const RECENT = 3_600_000
/** Milliseconds. A firing can wait for an election or a restart. */
const OVERDUE = 60_000
const MAX_NAMED = 3

/** Sentences about the queues that need an operator. None if all is well. */
export function troubleWith(queues: readonly QueueInfo[], now: number): string[] {
  const waitOf = ({ waitingSince = now }: QueueInfo): number => now - waitingSince
  const delayOf = ({ nextFiring }: QueueInfo): number => (nextFiring ? now - nextFiring : 0)
  const lacksWorker = (queue: QueueInfo) => queue.isUnattended && waitOf(queue) > UNATTENDED
  const sentence = (
    isAffected: (queue: QueueInfo) => unknown,
    say: (names: string, affected: QueueInfo[]) => string,
  ): string[] => {
    const affected = queues.filter(isAffected)
    const names = affected.slice(0, MAX_NAMED).map(({ name }) => JSON.stringify(name))
    if (affected.length > MAX_NAMED) names.push(`${formatCount(affected.length - MAX_NAMED)} more`)
    return affected.length === 0 ? [] : [say(formatList(names), affected)]
  }
  return [
    ...sentence(
      ({ failed }) => failed,
      (names, affected) => `${jobsIn(affected, 'failed')} failed in ${names}.`,
    ),
    ...sentence(
      lacksWorker,
      (names, affected) => `No worker takes ${jobsIn(affected, 'waiting')} in ${names}.`,
    ),
    ...sentence(
      (queue) => !lacksWorker(queue) && waitOf(queue) > LONG_WAIT,
      (names, affected) =>
        `Jobs have waited up to ${formatDuration(Math.max(...affected.map(waitOf)))} in ${names}.`,
    ),
    ...sentence(
      (queue) => delayOf(queue) > OVERDUE,
      (names, affected) =>
        `Schedules are overdue by up to ${formatDuration(Math.max(...affected.map(delayOf)))} in ${names}.`,
    ),
    ...sentence(
      ({ nextFiring }) => nextFiring === 0,
      (names) => `No server has planned the new schedules in ${names} yet.`,
    ),
    ...sentence(
      ({ lostAt = -Infinity }) => now - lostAt < RECENT,
      (names) => `Jobs in ${names} lost their workers in the last hour.`,
    ),
  ]
}

function jobsIn(queues: readonly QueueInfo[], state: 'failed' | 'waiting'): string {
  const count = queues.reduce((sum, queue) => sum + queue[state], 0)
  return count === 1 ? '1 job' : `${formatCount(count)} jobs`
}
