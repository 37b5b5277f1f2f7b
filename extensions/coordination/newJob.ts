import { ConfigError } from 'rxraft'
import * as check from './checks.ts'
import { JOB_OPTIONS } from './client/options.ts'
import { encodeValue } from './client/values.ts'
import { hasOnceOptions, type JobOptions, type NewJob } from './protocol.ts'

/** Turns `runAt` into a delay, for the rules before `dates`. */
interface WallClock {
  wallClock(): number
}

function delayUntil(clock: WallClock, { runAt, delay }: JobOptions): number {
  const time = runAt?.getTime?.() ?? NaN
  if (Number.isNaN(time)) throw new ConfigError('runAt', runAt, 'a valid Date')
  if (delay !== undefined) throw new ConfigError('delay', delay, 'left out beside runAt')
  const ms = Math.max(0, time - clock.wallClock())
  if (ms > check.MAX_DURATION) throw new ConfigError('runAt', runAt, 'a Date within 31 years')
  return ms
}

export function newJob(clock: WallClock, value: unknown, options?: JobOptions): NewJob {
  const job: Record<string, unknown> & { value: Uint8Array } = { value: encodeValue(value) }
  if (options === undefined) return job
  check.object(options, 'options')
  for (const option of JOB_OPTIONS) if (options[option] !== undefined) job[option] = options[option]
  if (options.runAt !== undefined) {
    job['delay'] = delayUntil(clock, options)
    if (job['delay'] !== 0) job['date'] = options.runAt.getTime()
  }
  check.job(job, 'options')
  if (hasOnceOptions(job) && options.once === undefined)
    throw new ConfigError('once', undefined, 'a text, which onceUntil and replace need')
  return job
}
