// Which jobs a worker gets.

import type { Command, ResultOf, TakenJob } from '../protocol.ts'
import { addTotals, finish, isLastAttempt, NO_TOTALS, timeBetween, type Tally } from './attempts.ts'
import { firstSuspects, idsIn, replaceJob } from './jobs.ts'
import { leftInWindow, shortenWindow, useWindow } from './limits.ts'
import { releaseOnce } from './once.ts'
import { endDueDelays } from './queues.ts'
import { retain } from './retention.ts'
import { markHolding, touchSession } from './sessions.ts'
import type { JobRow, QueueRow } from './tables.ts'
import {
  freeSlots,
  hasOrdinaryWork,
  hasWork,
  type Transaction,
  type Writable,
} from './transaction.ts'

/** A command takes no further job after this many jobs, or bytes of values. */
const MAX_JOBS = 1024
const MAX_BYTES = 256 * 1024
/** Idle workers that a queue remembers. Further ones count as the last in line. */
const MAX_IDLE = 32

/** Finishes jobs and takes the next ones, so that a job costs its worker one commit. */
export function work(tx: Transaction, command: Command<'work'>): ResultOf<'work'> {
  const { name, reports, limit, wants, skipsSuspects = false } = command
  const queue = tx.queue(name)
  const tally = { ...NO_TOTALS }
  const states = reports.map((report) => finish(tx, queue, command, report, tally))
  retain(tx, queue, command)
  if (limit !== undefined) shortenWindow(tx, ['rate', name], limit)
  if (queue.maxRunning !== undefined && reports.length > 0) queue.freedAt = command.at
  const slots = freeSlots(tx.tables, queue)
  const allowed = Math.min(
    slots,
    limit === undefined ? Infinity : leftInWindow(tx, ['rate', name], limit),
  )
  const most = Math.min(command.take, allowed, MAX_JOBS)
  endDueDelays(tx, queue, most)
  const count = Math.min(most, shareOf(queue, command, slots))
  const jobs = count > 0 && hasWork(queue) ? take(tx, queue, command, count, tally) : []
  if (limit !== undefined) useWindow(tx, ['rate', name], limit, jobs.length)
  if (reports.length + jobs.length > 0) addTotals(tx, queue, tally)
  const hasMore = (skipsSuspects ? hasOrdinaryWork : hasWork)(queue) && jobs.length < allowed
  if (wants === undefined) return { states, jobs, hasMore }
  queue.idle = lineAfter(queue, command, jobs.length)
  if (!hasMore || skipsSuspects || !queue.suspects) return { states, jobs, hasMore }
  const hasWeak = firstSuspects(tx.tables, name, 'weak', 1).length > 0
  return { states, jobs, hasMore, suspects: hasWeak ? 'weak' : 'strong' }
}

/** The worker nearest to the leader always asks first. So deal the jobs out to all idle workers, like cards. */
function shareOf(
  { waiting, suspects = 0, idle = [] }: QueueRow,
  { wants, session, reports, skipsSuspects }: Command<'work'>,
  slots: number,
): number {
  if (wants === undefined) return waiting
  if (wants === 'weak' || wants === 'strong') return suspects
  if (suspects > 0 && skipsSuspects !== true) return 0
  const ready = waiting - suspects
  // A worker that refilled its own slots would keep all that `maxRunning` allows.
  if (wants === 'all' || (reports.length > 0 && ready <= slots)) return ready
  const line = idle.includes(session.id) ? idle : [...idle, session.id]
  return Math.ceil((Math.min(ready, slots) - line.indexOf(session.id)) / line.length)
}

function lineAfter(
  { idle = [] }: QueueRow,
  { wants, session: { id }, take }: Command<'work'>,
  taken: number,
): readonly string[] {
  const place = idle.indexOf(id)
  if (taken === 0 && take > 0 && place >= 0) return idle
  // The workers ahead have left their share: they are busy or gone.
  const skipped = wants === 'all' && taken > 0 ? (place < 0 ? idle.length : place) : 0
  const others = idle.slice(skipped).filter((other) => other !== id)
  return taken < take && others.length < MAX_IDLE ? [...others, id] : others
}

function nextIds(
  { tables }: Transaction,
  { name, suspects = 0 }: QueueRow,
  wants: Command<'work'>['wants'],
  count: number,
): number[] {
  if (wants === 'weak' || wants === 'strong') return firstSuspects(tables, name, wants, count)
  const ids = idsIn(tables, name, 'waiting', count)
  if (wants !== undefined || suspects === 0) return ids
  // A worker of version 0.2 never asks for suspects, and a long queue would starve them.
  const first = (['weak', 'strong'] as const).flatMap((it) =>
    firstSuspects(tables, name, it, count),
  )
  return [...new Set([...first, ...ids])].slice(0, count)
}

function take(
  tx: Transaction,
  queue: QueueRow,
  { session, wants, at }: Command<'work'>,
  count: number,
  tally: Tally,
): TakenJob[] {
  touchSession(tx, session)
  markHolding(tx, session.id)
  const { name } = queue
  // Keys compare faster if they share one string.
  const holder = tx.tables.sessions.get([session.id])!.id
  const taken: TakenJob[] = []
  let bytes = 0
  for (const id of nextIds(tx, queue, wants, count)) {
    const job = tx.tables.jobs.get([name, id])!
    bytes +=
      job.value.length +
      (job.key?.length ?? 0) +
      (job.trace?.length ?? 0) +
      (job.firing?.schedule.length ?? 0)
    if (bytes > MAX_BYTES && taken.length > 0) break
    const fence = tx.nextFence()
    const attempt = job.attempt + 1
    const running: Writable<JobRow> = {
      ...job,
      state: 'running',
      session: holder,
      fence,
      attempt,
    }
    if (tx.isUpgraded) running.startedAt = at
    if (job.suspicion === 'weak') running.suspicion = undefined
    if (attempt === 1) {
      tally.started++
      tally.waitTime += timeBetween(job.addedAt, at)
    }
    replaceJob(tx, queue, job, running)
    if (job.onceUntil === 'start') releaseOnce(tx, name, job)
    taken.push(takenJob(tx, running))
  }
  return taken
}

function takenJob({ hasThirdRules }: Transaction, job: JobRow): TakenJob {
  const { id, fence, attempt, value, key, trace, firing } = job
  if (firing)
    return [id, fence, attempt, value, key, trace, isLastAttempt(job), firing.due, firing.schedule]
  if (hasThirdRules) return [id, fence, attempt, value, key, trace, isLastAttempt(job)]
  const fields = [id, fence, attempt, value, key] as const
  return trace === undefined ? fields : [...fields, trace]
}
