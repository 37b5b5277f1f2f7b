// The texts of `once`. A job keeps its text, but the queue can forget that text, or give it to a later job.

import type { JobRow } from './tables.ts'
import { cancelTimer, isOver, setTimerAfter } from './timers.ts'
import type { Transaction } from './transaction.ts'

/** Returns the id of the job for which the queue remembers a text. That job may be gone. */
export function idByOnce(
  state: Parameters<typeof isOver>[0],
  queue: string,
  once: string,
): number | undefined {
  const id = state.tables.once.get([queue, once])
  return id === undefined || isOver(state, ['once', queue, once]) ? undefined : id
}

/** Gives a text to a job, or to none. The timer of an earlier job must not end it. */
export function assignOnce(tx: Transaction, queue: string, once: string, id?: number): void {
  cancelTimer(tx, ['once', queue, once])
  if (id === undefined) tx.tables.once.delete([queue, once])
  else tx.tables.once.set([queue, once], id)
}

/** Forgets the text of a job, now or after a delay, unless it has passed to another job. */
export function releaseOnce(tx: Transaction, queue: string, job: JobRow, delay?: number): void {
  const { id, once } = job
  if (once === undefined || tx.tables.once.get([queue, once]) !== id) return
  if (delay === undefined) tx.tables.once.delete([queue, once])
  else setTimerAfter(tx, ['once', queue, once], delay)
}
