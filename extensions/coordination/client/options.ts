// Finds options that would be ignored without a word.

import { optionCheck } from 'rxraft/internal'

export const JOB_OPTIONS = [
  'key',
  'delay',
  'once',
  'onceUntil',
  'replace',
  'priority',
  'attempts',
  'backoff',
  'jitter',
  'maxLosses',
  'trace',
] as const
const JOB = JOB_OPTIONS.join(' ')
const SCHEDULE = 'timeZone missed missedAfter signal'
const WORK = `concurrency limit timeout until$ drainTimeout protectMajority
  keep keepBytes keepFor keepFailed keepFailedFor onceFor signal`

const OPTIONS_OF = {
  add: `${JOB} runAt onDuplicate signal`,
  addOnce: `${JOB} runAt signal`,
  enqueue: `${JOB} runAt`,
  work: WORK,
  schedule: SCHEDULE,
  run: `${WORK} attempts backoff jitter maxLosses overlap`,
  repeat: `${SCHEDULE} ${JOB}`,
  setSchedule: `${SCHEDULE} overlap startAt endAt key delay priority attempts backoff jitter maxLosses trace`,
  schedules: 'after limit signal',
  deleteSchedule: 'removeJobs signal',
  'a job of addAll': `value ${JOB} runAt`,
  addAll: 'signal',
  jobs: 'limit offset after signal',
  hold: 'wait signal',
  'the run of a leader': 'signal',
  limit: 'per max cost signal',
  'the limit of work': 'per max',
  deleteLimit: 'isPrefix signal',
  overview: 'prefix signal',
  coordinate:
    'label sessionTimeout crashTimeout offlineTimeout grace timeout scheduler strict tracer',
}

/** Our names for options of BullMQ, pg-boss, node-cron and redlock. */
const OUR_NAMES = {
  tz: 'timeZone',
  jobId: 'once',
  deduplication: 'once onceUntil',
  singletonKey: 'once',
  startAfter: 'runAt startAt',
  runAt: 'startAt',
  startDate: 'startAt',
  endDate: 'endAt',
  retryLimit: 'attempts',
  retryDelay: 'backoff',
  maxStalledCount: 'maxLosses',
  data: 'value',
  limiter: 'limit',
  duration: 'per',
  removeOnComplete: 'keep',
  removeOnFail: 'keepFailed',
  lockDuration: 'sessionTimeout',
  noOverlap: 'overlap',
  retryCount: 'wait',
}

const MAX_WARNINGS = 100
const warned = new Set<string>()

export function warnOnce(text: string): void {
  if (warned.has(text) || warned.size >= MAX_WARNINGS) return
  warned.add(text)
  console.warn(`rxraft: ${text}`)
}

/** What a mistake in a call usually is. */
const HINTS = {
  add: 'jobs have no name, so call add(value, options)',
}

const checkOwn = optionCheck(OPTIONS_OF, OUR_NAMES, HINTS)
const checkBulk = optionCheck(
  { addAll: OPTIONS_OF.addAll, 'each job': OPTIONS_OF['a job of addAll'] },
  OUR_NAMES,
)

/** The calls whose only option is `signal`. */
const PLAIN_CALLS = [
  'result',
  'get',
  'counts',
  'retry',
  'remove',
  'retryAll',
  'removeAll',
  'delete',
  'pause',
  'resume',
  'setMaxRunning',
  'getSchedule',
  'runSchedule',
  'set',
  'update',
  'unschedule',
  'refund',
] as const

const checkPlain = optionCheck(Object.fromEntries(PLAIN_CALLS.map((call) => [call, 'signal'])), {
  timeout: 'signal',
  abortSignal: 'signal',
})

/** Throws `ConfigError` for an unknown option of a call. */
export function checkNames(call: string, options: object | undefined): void {
  if (call === 'addAll') checkBulk(call, options)
  else if (call in OPTIONS_OF) checkOwn(call as keyof typeof OPTIONS_OF, options)
  else checkPlain(call, options)
}
