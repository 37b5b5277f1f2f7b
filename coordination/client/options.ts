// Finds options that would be ignored without a word.

import { ConfigError } from 'rxraft'

export const JOB_OPTIONS = [
  'key',
  'delay',
  'once',
  'priority',
  'attempts',
  'backoff',
  'jitter',
  'maxLosses',
] as const
const ADD = [...JOB_OPTIONS, 'runAt']
const SCHEDULE = ['timeZone', 'missed', 'missedAfter', 'signal']
const WORK = [
  'concurrency',
  'limit',
  'timeout',
  'until$',
  'drainTimeout',
  'keep',
  'keepBytes',
  'keepFor',
  'keepFailed',
  'keepFailedFor',
  'onceFor',
  'signal',
]

const OPTIONS_OF = {
  add: [...ADD, 'signal'],
  work: WORK,
  schedule: SCHEDULE,
  run: [...WORK, 'attempts', 'backoff', 'jitter', 'maxLosses', 'overlap'],
  repeat: [...SCHEDULE, ...JOB_OPTIONS],
  'a job of addAll': ['value', ...ADD],
  addAll: ['signal'],
  jobs: ['limit', 'offset', 'signal'],
  hold: ['wait', 'signal'],
  'the run of a leader': ['signal'],
  limit: ['per', 'max', 'cost', 'signal'],
  deleteLimit: ['isPrefix', 'signal'],
  overview: ['prefix', 'signal'],
  coordinate: [
    'label',
    'sessionTimeout',
    'crashTimeout',
    'offlineTimeout',
    'grace',
    'timeout',
    'scheduler',
    'strict',
  ],
} satisfies Record<string, readonly string[]>

type Call = keyof typeof OPTIONS_OF

/** Our names for options of BullMQ, pg-boss, node-cron and redlock. */
const OUR_NAMES = new Map(
  Object.entries({
    tz: 'timeZone',
    jobId: 'once',
    deduplication: 'once',
    singletonKey: 'once',
    startAfter: 'runAt',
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
    until: 'until$',
  }),
)

function adviceFor(call: Call, option: string): string {
  const wanted = (OUR_NAMES.get(option) ?? option).toLowerCase()
  for (const other of [call, ...(Object.keys(OPTIONS_OF) as Call[])]) {
    const name = OPTIONS_OF[other].find((known) => known.toLowerCase() === wanted)
    if (name === undefined) continue
    if (other === call) return `write ${name}`
    return `give ${name} to ${call === 'addAll' && other === 'add' ? 'each job' : other}`
  }
  const known = `it has ${OPTIONS_OF[call].join(', ')}`
  return call === 'add' ? `jobs have no name, so call add(value, options); ${known}` : known
}

/** Data in the place of options can have any number of names. */
const MAX_WARNINGS = 100
const warned = new Set<string>()

export function warnOnce(text: string): void {
  if (warned.has(text) || warned.size >= MAX_WARNINGS) return
  warned.add(text)
  console.warn(`rxraft: ${text}`)
}

export type CheckNames = (call: Call, options: object | undefined) => void

export const createNameCheck =
  (isStrict: boolean): CheckNames =>
  (call, options) => {
    if (typeof options !== 'object' || options === null) return
    const known: readonly string[] = OPTIONS_OF[call]
    for (const option of Object.keys(options)) {
      if (known.includes(option)) continue
      const advice = adviceFor(call, option)
      if (isStrict) throw new ConfigError(`an option of ${call}`, option, `a known one: ${advice}`)
      warnOnce(`${call} ignores the option ${JSON.stringify(option)}: ${advice}`)
    }
  }
