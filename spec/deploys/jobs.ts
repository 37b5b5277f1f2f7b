// The calls of a queue, without a coordinator and its timers.
import { newSchedule } from '../../extensions/coordination/newSchedule.ts'
import { SINCE } from '../../extensions/coordination/rules.ts'

export const addJob = (name: string) => [
  'coordination',
  { type: 'add', name, jobs: [{ value: Uint8Array.of(1) }] },
]

export const countJobs = (name: string) => ['coordination', { type: 'counts', name }]

/** A coordinator asks for the fourth rules before its first call that needs them. */
export const ALLOW_SCHEDULES = ['coordination', { type: 'upgrade', rules: SINCE.storedSchedules }]

/** Leaves one schedule, its job, and a limit of 3. */
export const scheduleCalls = (name: string) =>
  [
    { type: 'setMaxRunning', name, maxRunning: 3 },
    newSchedule(name, 'kept', '0 3 * * *', 1, {}),
    newSchedule(name, 'deleted', { every: 60_000 }, 2, {}),
    { type: 'runSchedule', name, schedule: 'kept', at: 1 },
    { type: 'deleteSchedule', name, schedule: 'deleted', removeJobs: false },
  ].map((command) => ['coordination', command])

/** A part of the answer to `countJobs`. */
export const waiting = (count: number) => ({ waiting: count })
