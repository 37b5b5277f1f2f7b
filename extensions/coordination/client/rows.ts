// One row for each member of a coordinator, and of what it returns.

import type { BoundaryRow, BoundaryRows } from 'rxraft/internal'
import { RETRY_DELAY } from './link.ts'
import type { Leadership, Lock, LockPromises } from './lock.ts'
import { checkNames } from './options.ts'
import type { Queue } from './queue.ts'
import type { Shared } from './shared.ts'

/** A method with so many parameters before its options. */
const promise = (takes: number): BoundaryRow => ({ kind: 'promise', takes, hasOptions: true })
const service = (takes: number): BoundaryRow => ({
  kind: 'stream',
  takes,
  hasOptions: true,
})

const VIEW: BoundaryRow = { kind: 'stream' }

const LOCK: BoundaryRows<Lock> = {
  hold: { kind: 'call', takes: 1, hasOptions: true },
  promises: { kind: 'plain', members: { hold: promise(1) } satisfies BoundaryRows<LockPromises> },
  holder$: VIEW,
}

const LEADER: BoundaryRows<Leadership> = { run: service(1), holder$: VIEW }

const QUEUE: BoundaryRows<Queue<unknown>> = {
  add: promise(1),
  addOnce: promise(1),
  addAll: promise(1),
  repeat: service(3),
  work: service(1),
  result: promise(1),
  watch: { kind: 'stream', takes: 1 },
  events$: { kind: 'stream', copies: 'value' },
  get: promise(1),
  jobs: promise(1),
  counts: { ...promise(0), copies: 'value' },
  retry: promise(1),
  remove: promise(1),
  retryAll: promise(0),
  removeAll: promise(1),
  delete: promise(0),
  pause: promise(0),
  resume: promise(0),
  setMaxRunning: promise(1),
  setSchedule: promise(3),
  getSchedule: promise(1),
  schedules: promise(0),
  runSchedule: promise(1),
  deleteSchedule: promise(1),
}

const SHARED: BoundaryRows<Shared<unknown>> = {
  value$: { kind: 'stream' },
  get: promise(0),
  set: promise(1),
  delete: promise(0),
  update: promise(1),
}

export const COORDINATOR_ROWS = {
  schedule: { ...service(2), members: { run: service(1) } },
  unschedule: promise(1),
  lock: { kind: 'plain', takes: 1, members: LOCK },
  leader: { kind: 'plain', takes: 1, members: LEADER },
  queue: { kind: 'plain', takes: 1, members: QUEUE },
  limit: promise(1),
  deleteLimit: promise(1),
  shared: { kind: 'plain', takes: 2, members: SHARED },
  overview: { ...promise(0), copies: 'value' },
} satisfies Record<string, BoundaryRow>

export const RECEIPT_ROWS = { refund: promise(0) }

export const ownerOf = (name: string) => ({
  name,
  checkNames: (method: string, options: object | undefined): void =>
    checkNames(
      method === 'leader.run' ? 'the run of a leader' : method.split('.').at(-1)!,
      options,
    ),
  pause: RETRY_DELAY,
})
