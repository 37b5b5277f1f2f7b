import type { PartContext } from 'rxraft'
import { checkCommand, command03, command05, command06, command07, command08 } from '../checks.ts'
import type { Command, CommandType, Result, ResultOf } from '../protocol.ts'
import { SINCE } from '../rules.ts'
import { loseJob, releaseJob, setProgress } from './attempts.ts'
import { noteBlocked, noteBusy, pause } from './attendance.ts'
import { changeAll, deleteQueue } from './bulk.ts'
import { noteHeap } from './heap.ts'
import { releaseRemoved } from './jobs.ts'
import { closeWindow, deleteLimit, limit, refund } from './limits.ts'
import { acquire, releaseLock } from './locks.ts'
import {
  addJobs,
  endDelay,
  listen,
  observeJob,
  removeByOnce,
  removeJob,
  retryJob,
} from './queues.ts'
import { age, expire, trim } from './retention.ts'
import { fire, schedule, unschedule } from './schedules.ts'
import { checkSession, markGone, renew } from './sessions.ts'
import { deleteShared, setShared } from './shared.ts'
import { advanceSchedules, deleteSchedule, runSchedule, setSchedule } from './storedSchedules.ts'
import { sweep } from './sweep.ts'
import type { Claim, Tables, TimerSubject } from './tables.ts'
import { setTimerAfter, tick } from './timers.ts'
import { PORTION, Transaction } from './transaction.ts'
import { asVersion02 } from './version02.ts'
import { work } from './workers.ts'

/** Throws `ConfigError` for a malformed command, before it changes anything. */
export function applyCommand(
  tables: Tables,
  command: Command,
  context: PartContext,
  isInMemory = false,
): Result {
  const tx = new Transaction(tables, context, isInMemory)
  // Only a sealed log has times, so the first job of `enqueue` need not wait for the switch.
  if (!tx.allows('commandsOf03') && context.now !== undefined)
    applyRule(tx, { type: 'upgrade', rules: SINCE.commandsOf03 })
  const isCurrent = tx.allows('commandsOf03') || command?.type === 'upgrade'
  if (tx.allows('commandsOf010') || command?.type === 'upgrade') checkCommand(command)
  else if (tx.allows('commandsOf08')) command08(command, 'command')
  else if (tx.allows('commandsOf07')) command07(command, 'command')
  else if (tx.allows('commandsOf06')) command06(command, 'command')
  else if (tx.allows('commandsOf05')) command05(command, 'command')
  else if (isCurrent) command03(command, 'command')
  const value = applyRule(tx, isCurrent ? command : asVersion02(command))
  for (const { before, draft } of tx.openQueues()) noteBlocked(tx, before, draft)
  return tx.finish(value)
}

const applyRule = <T extends CommandType>(tx: Transaction, command: Command<T>): ResultOf<T> =>
  RULE_OF[command.type](tx, command)

const RULE_OF: { [T in CommandType]: (tx: Transaction, command: Command<T>) => ResultOf<T> } = {
  upgrade,
  tick: (tx, command) => tick(tx, command, (subject) => onTimer(tx, subject)),
  renew: (tx, { session }) => renew(tx, session),
  gone: (tx, { process }) => markGone(tx, process),
  acquire,
  release,
  add: addJobs,
  work,
  progress: setProgress,
  observe: observeJob,
  listen: (tx, { name }) => listen(tx, name),
  retry: (tx, { name, id, at }) => retryJob(tx, name, id, at),
  remove: (tx, { name, id }) => removeJob(tx, name, id),
  removeByOnce,
  retryAll: changeAll,
  removeAll: changeAll,
  pause,
  setMaxRunning: (tx, { name, maxRunning }) =>
    void (tx.queue(name).maxRunning = maxRunning < Infinity ? maxRunning : undefined),
  deleteQueue: (tx, { name }) => deleteQueue(tx, name),
  limit,
  refund,
  deleteLimit,
  set: setShared,
  deleteShared: (tx, { name }) => deleteShared(tx, name),
  schedule,
  fire,
  unschedule: (tx, { name }) => unschedule(tx, name),
  setSchedule,
  setBoundedSchedule: setSchedule,
  deleteSchedule,
  runSchedule,
  advanceSchedules,
}

function upgrade(tx: Transaction, command: Command<'upgrade'>): undefined {
  noteHeap(tx, command)
  tx.counters = { ...tx.counters, rules: Math.max(command.rules, tx.counters.rules ?? 0) }
}

/** Each of these timers removes a portion of jobs, and a tick fires many timers. */
const REMOVING = ['trim', 'expire', 'sweep']

function onTimer(tx: Transaction, subject: TimerSubject): void {
  const name = subject[1]
  if (tx.allows('boundedWork') && tx.removedJobs >= PORTION && REMOVING.includes(subject[0]))
    return setTimerAfter(tx, subject, 0)
  switch (subject[0]) {
    case 'sweep':
      return sweep(tx, name, subject[2])
    case 'session':
      return checkSession(tx, name, (claim) => releaseClaim(tx, claim, true))
    case 'job':
      return endDelay(tx, name, subject[2])
    case 'listen':
      return void (tx.queue(name).hasListeners = false)
    case 'trim':
      return trim(tx, tx.queue(name))
    case 'age':
      return age(tx, name, subject[2])
    case 'expire':
      return expire(tx, name, subject[2], subject[3])
    case 'once':
      return tx.tables.once.delete([name, subject[2]])
    case 'limit':
    case 'rate':
      return closeWindow(tx, subject)
  }
}

function release(
  tx: Transaction,
  { session: { id }, fences }: Command<'release'>,
): ResultOf<'release'> {
  const released: number[] = []
  for (const fence of fences) {
    const claimIn = (state: string) => tx.tables.claims.get([id, state, fence])
    const claim = claimIn('held') ?? claimIn('waiting') ?? claimIn('removed')
    if (claim === undefined) continue
    releaseClaim(tx, claim, false)
    released.push(fence)
  }
  return tx.allows('releasedClaimsInResults') ? released : undefined
}

function releaseClaim(tx: Transaction, claim: Claim, isLost: boolean): void {
  if (claim.kind === 'job' || claim.kind === 'removed') noteBusy(tx, claim.name)
  if (claim.kind === 'removed') releaseRemoved(tx, claim)
  else if (claim.kind !== 'job') releaseLock(tx, claim)
  else if (isLost) loseJob(tx, claim.name, claim.id)
  else releaseJob(tx, claim.name, claim.id)
}
