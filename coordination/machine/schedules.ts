// Subscribers work out the times, because servers may differ in their data of time zones.

import type { Command, ResultOf } from '../protocol.ts'
import { addJob } from './queues.ts'
import type { Transaction } from './transaction.ts'

/** A new or changed schedule has missed nothing. */
export function schedule(
  { tables: { schedules } }: Transaction,
  command: Command<'schedule'>,
): ResultOf<'schedule'> {
  const { name, expression, timeZone, next } = command
  const known = schedules.get([name])
  if (known?.expression === expression && known.timeZone === timeZone) return { after: known.after }
  const after = Math.max(command.after, known?.last ?? 0)
  schedules.set([name], { name, expression, timeZone, last: known?.last, next, after })
  return { after }
}

/** The first command for a time gets the firing. */
export function fire(tx: Transaction, command: Command<'fire'>): ResultOf<'fire'> {
  const { name, expression, timeZone, due, next, add } = command
  const known = tx.tables.schedules.get([name])
  if (known !== undefined && due <= known.after) return { after: known.after }
  tx.tables.schedules.set([name], { name, expression, timeZone, last: due, next, after: due })
  if (add !== undefined) addJob(tx, tx.queue(add.queue), add.job)
  return { after: due, fence: tx.nextFence() }
}

export function unschedule({ tables: { schedules } }: Transaction, name: string): boolean {
  const isKnown = schedules.get([name]) !== undefined
  schedules.delete([name])
  return isKnown
}
