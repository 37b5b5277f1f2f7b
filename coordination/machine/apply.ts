import type { Position } from 'rxraft'
import { checkCommand } from '../checks.ts'
import type { Command, Result, ResultOf } from '../protocol.ts'
import { limit } from './limits.ts'
import { acquire, releaseLock } from './locks.ts'
import { addJob, endDelay, observeJob, removeJob, retryJob } from './queues.ts'
import { fire, schedule, unschedule } from './schedules.ts'
import { checkSession, renew } from './sessions.ts'
import type { Claim, Tables, TimerSubject } from './tables.ts'
import { tick } from './timers.ts'
import { copyBytes, hasWork, queueOf, Transaction } from './transaction.ts'
import { releaseJob, setProgress, work } from './workers.ts'

/** Throws `ConfigError` for a malformed command, before it changes anything. */
export function applyCommand(tables: Tables, command: Command, position: Position): Result {
  checkCommand(command)
  const tx = new Transaction(tables, position)
  return tx.finish(applyRule(tx, command))
}

function applyRule(tx: Transaction, command: Command): Result['value'] {
  switch (command.type) {
    case 'add': {
      const queue = tx.queue(command.name)
      return command.jobs.map((job) => addJob(tx, queue, job))
    }
    case 'work':
      return work(tx, command)
    case 'tick':
      return tick(tx, command, (subject) => onTimer(tx, subject))
    case 'renew':
      return renew(tx, command.session)
    case 'release':
      return release(tx, command)
    case 'acquire':
      return acquire(tx, command)
    case 'progress':
      return setProgress(tx, command)
    case 'observe':
      return observeJob(tx, command)
    case 'retry':
      return retryJob(tx, command)
    case 'remove':
      return removeJob(tx, command)
    case 'pause':
      tx.queue(command.name).isPaused = command.isPaused
      return undefined
    case 'limit':
      return limit(tx, command)
    case 'set':
      return setShared(tx, command)
    case 'schedule':
      return schedule(tx, command)
    case 'fire':
      return fire(tx, command)
    case 'unschedule':
      return unschedule(tx, command.name)
  }
}

function onTimer(tx: Transaction, subject: TimerSubject): void {
  const name = subject[1]
  switch (subject[0]) {
    case 'session':
      return checkSession(tx, name, (claim) => releaseClaim(tx, claim, true))
    case 'job':
      return endDelay(tx, name, subject[2])
    case 'once':
      return tx.tables.once.delete([name, subject[2]])
    case 'limit':
      return tx.tables.windows.delete(subject)
    case 'rate':
      if (hasWork(queueOf(tx.tables, name))) tx.publish('queue', name, true)
      return tx.tables.windows.delete(subject)
  }
}

function release(tx: Transaction, { session: { id }, fences }: Command<'release'>): undefined {
  const { claims } = tx.tables
  for (const fence of fences) {
    const claim = claims.get([id, 'held', fence]) ?? claims.get([id, 'waiting', fence])
    if (claim !== undefined) releaseClaim(tx, claim, false)
  }
}

function releaseClaim(tx: Transaction, claim: Claim, isLost: boolean): void {
  if (claim.kind === 'job') releaseJob(tx, claim.name, claim.id, isLost)
  else releaseLock(tx, claim)
}

function setShared(tx: Transaction, { name, value, version }: Command<'set'>): ResultOf<'set'> {
  const present = tx.tables.shared.get([name]) ?? { version: 0 }
  if (version !== undefined && version !== present.version) return present
  const next = { version: tx.position.index, value: copyBytes(value) }
  tx.tables.shared.set([name], next)
  tx.publish('shared', name, next)
  return undefined
}
