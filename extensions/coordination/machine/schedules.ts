// Subscribers work out the times, because servers may differ in their data of time zones.

import { CHALLENGE_TIMEOUT, type Command, type ResultOf } from '../protocol.ts'
import { addCronJob, countDropped } from './cronJobs.ts'
import { gapFrom, split, withGap, type Gap } from './gaps.ts'
import { addJob } from './queues.ts'
import type { QueueRow, ScheduleRow } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** Subscribers that a schedule remembers, to ask them for a defence. */
const MAX_PROCESSES = 8

type Subscriber = Command<'schedule' | 'fire'>

const isSame = (known: ScheduleRow | undefined, { expression, timeZone }: Subscriber): boolean =>
  known?.expression === expression && known.timeZone === timeZone

/** The fields which say that the expression of this subscriber is in use at a time. */
function inUse(known: ScheduleRow | undefined, command: Subscriber, time: number) {
  const { process } = command
  const { processes = [], challengedAt = 0, defendedAt = 0 } = isSame(known, command) ? known! : {}
  if (process === undefined) return undefined
  return {
    processes: [process, ...processes.filter((other) => other !== process)].slice(0, MAX_PROCESSES),
    challengedAt: undefined,
    defendedAt: Math.max(time, challengedAt, defendedAt),
  }
}

/** The gap in which a subscriber goes on whose clock is behind the row. */
const gapFor = (known: ScheduleRow, command: Subscriber, time: number): Gap | undefined =>
  command.isBehind === true && isSame(known, command) ? gapFrom(known.gaps ?? [], time) : undefined

function placeOf(known: ScheduleRow, command: Subscriber, time: number): ResultOf<'schedule'> {
  const gap = gapFor(known, command, time)
  return gap ? { after: Math.max(gap[0], time), isBehind: true } : { after: known.after }
}

/** The gaps of a row that moves on to `after`. */
function gapsUpTo(tx: Transaction, known: ScheduleRow | undefined, after: number) {
  if (!tx.allows('scheduleGaps')) return undefined
  const gaps = known?.gaps?.filter(([, end]) => end <= after) ?? []
  const hasLeapt = known?.next === undefined || after > known.next
  return { gaps: hasLeapt ? withGap(gaps, [known?.after ?? 0, after]) : gaps }
}

const droppedOf = (known: ScheduleRow | undefined) => known?.dropped && { dropped: known.dropped }

/** The latest subscriber sets the expression. A new or changed schedule has missed nothing. */
export function schedule(tx: Transaction, command: Command<'schedule'>): ResultOf<'schedule'> {
  const { schedules } = tx.tables
  const { name, expression, timeZone, next, isDefence = false } = command
  const known = schedules.get([name])
  const use = inUse(known, command, command.after)
  if (known !== undefined && isSame(known, command)) {
    if (use !== undefined) schedules.set([name], { ...known, ...use })
    return placeOf(known, command, command.after)
  }
  const after = Math.max(command.after, known?.last ?? 0)
  if (isDefence) return { after }
  const row = { name, expression, timeZone, last: known?.last, next, after }
  schedules.set([name], { ...row, ...use, ...gapsUpTo(tx, known, after), ...droppedOf(known) })
  return { after }
}

/** The first command for a time gets the firing. */
export function fire(tx: Transaction, command: Command<'fire'>): ResultOf<'fire'> {
  const { name, expression, timeZone, due, next } = command
  const known = tx.tables.schedules.get([name])
  if (known !== undefined && due <= known.after) return fireInGap(tx, known, command)
  const refusal = known?.processes && !isSame(known, command) && challenge(tx, known, command)
  if (refusal) return refusal
  const use = inUse(known, command, due)
  tx.tables.schedules.set([name], {
    name,
    expression,
    timeZone,
    last: due,
    next,
    after: due,
    ...use,
    ...gapsUpTo(tx, known, due),
    ...droppedOf(known),
  })
  const { skipped, add } = command
  // Otherwise another subscriber has fired since then.
  if (tx.allows('droppedCounts') && skipped && skipped.after === known?.after)
    countDropped(tx, name, add && tx.queue(add.queue), 'missed', skipped.count)
  return grant(tx, command)
}

function fireInGap(
  tx: Transaction,
  known: ScheduleRow,
  command: Command<'fire'>,
): ResultOf<'fire'> {
  const { name, due, next } = command
  const gap = gapFor(known, command, due)
  if (gap === undefined || due <= gap[0]) return placeOf(known, command, due)
  const gaps = split(known.gaps!, gap, due, due === known.next)
  tx.tables.schedules.set([name], { ...known, last: due, next, gaps })
  return { ...grant(tx, command), isBehind: true }
}

function grant(tx: Transaction, command: Command<'fire'>) {
  const { due, add, unlessBusy = false, at, timing } = command
  const queue = add && tx.queue(add.queue)
  if (queue && timing && tx.allows('cronJobs')) addCronJob(tx, queue, command)
  else if (queue && !(unlessBusy && isBusy(queue))) addJob(tx, queue, add.job, at)
  return { after: due, fence: tx.nextFence() }
}

export const isBusy = ({ waiting, blocked, delayed, running }: QueueRow): boolean =>
  waiting + blocked + delayed + running > 0

/** A replaced expression fires again only if nobody defends the present one, as after a rollback. */
function challenge(
  tx: Transaction,
  known: ScheduleRow,
  { due, hasWaited = false }: Command<'fire'>,
): ResultOf<'fire'> | undefined {
  const { name, processes = [], challengedAt, defendedAt = 0 } = known
  if (due <= defendedAt) return { after: due }
  if (challengedAt === undefined) {
    tx.tables.schedules.set([name], { ...known, challengedAt: due })
    for (const process of processes) tx.publish('process', process, name)
  } else if (hasWaited || due >= challengedAt + CHALLENGE_TIMEOUT) return undefined
  return { after: due, isChallenging: true }
}

export function unschedule({ tables: { schedules } }: Transaction, name: string): boolean {
  const isKnown = schedules.get([name]) !== undefined
  schedules.delete([name])
  return isKnown
}
