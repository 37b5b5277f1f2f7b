import { createRequire } from 'node:module'
import { join } from 'node:path'
import { connectTo } from '../../rig/jobs/connect.ts'
import type { Target } from '../jobs/queues.ts'

/** The same stored schedules in each library. */
export interface Scheduler {
  set(name: string, expression: string, value: object): Promise<unknown>
  /** Counts the jobs that wait for a worker, or run. */
  countReady(): Promise<number>
}

interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    upsertJobScheduler(name: string, repeat: object, template: object): Promise<unknown>
    getJobCountByTypes(...types: string[]): Promise<number>
  }
}

export const openScheduler = (target: Target, queue: string): Scheduler =>
  target.name === 'BullMQ' ? bullMq(target, queue) : rxraft(target, queue)

function rxraft({ address }: Target, name: string): Scheduler {
  const queue = connectTo(address).shop.queue<object>(name)
  return {
    set: (...args) => queue.setSchedule(...args),
    countReady: () => queue.counts().then(({ waiting, running }) => waiting + running),
  }
}

function bullMq({ address, libraries }: Target, name: string): Scheduler {
  const { Queue } = createRequire(join(libraries, 'package.json'))('bullmq') as BullMq
  const [host, port] = address.split(':')
  const queue = new Queue(name, { connection: { host, port: Number(port) } })
  return {
    set: (schedule, pattern, data) =>
      queue.upsertJobScheduler(schedule, { pattern, tz: 'UTC' }, { data }),
    countReady: () => queue.getJobCountByTypes('waiting', 'active'),
  }
}
