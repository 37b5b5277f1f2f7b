import { ConfigError, type PartContext } from 'rxraft'
import { entryLevel } from 'rxraft/internal'
import { callerOf, checkNamesInCommand } from './inCommand.ts'
import { newJob } from './newJob.ts'
import { hasOnceOptions, type Command, type JobOptions } from './protocol.ts'
import { levelOf, SINCE } from './rules.ts'

/**
 * Adds a job from within `apply`, and returns its id. The job and the command are one transaction: if the command
 * throws, neither has an effect. Throws `ConfigError`.
 *
 * ```ts
 * const shop = sqlite('./data/a/shop.db', {
 *   migrations: ['create table purchase (email text)'],
 *   apply: (db, email: string, context) => {
 *     db.run('insert into purchase values (?)', email)
 *     return enqueue(context, 'mails', { to: email })
 *   },
 * })
 * const machine = combine({ shop, ...coordination }, { main: 'shop' })
 * ```
 */
export function enqueue<T>(
  context: PartContext,
  queue: string,
  value: T,
  options?: JobOptions,
): number {
  const call = callerOf(context, 'enqueue')
  checkNamesInCommand('enqueue', options)
  const { now } = context
  const wallClock = (): number => {
    if (now !== undefined) return now
    throw new ConfigError(
      'runAt',
      options?.runAt,
      'left out in a machine without `clock: true`: use delay',
    )
  }
  const jobs = [newJob({ wallClock }, value, options)]
  const command: Command<'add'> = {
    type: 'add',
    name: queue,
    jobs,
    ...(now !== undefined && { at: now }),
  }
  // The first job of a cluster comes before any server has switched the rules.
  if (jobs[0]!.date !== undefined && entryLevel() >= levelOf(SINCE.dates))
    call({ type: 'upgrade', rules: SINCE.dates })
  // Earlier rules would drop these options, and no server with only those rules can apply this command.
  if (jobs.some(hasOnceOptions)) call({ type: 'upgrade', rules: SINCE.onceUntil })
  else if (now === undefined && (options?.jitter ?? options?.maxLosses) !== undefined) {
    call({ type: 'upgrade', rules: Math.max(SINCE.jitter, SINCE.maxLosses) })
  }
  return call(command)[0]!
}
