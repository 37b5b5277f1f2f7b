import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subscription } from 'rxjs'
import { coordinate } from 'rxraft/coordination'
import type { ServerConfig } from '../../rig/jobs/cluster.ts'
import { connectTo } from '../../rig/jobs/connect.ts'
import { nodeOf } from '../../rig/jobs/node.ts'

type Shop = ReturnType<typeof connectTo>['shop']

/** Says which library a process uses, and where its servers are. */
export interface Target {
  readonly name:
    | 'rxraft'
    | 'rxraft in a follower'
    | 'rxraft in each replica'
    | 'BullMQ'
    | 'pg-boss'
    | 'pg-boss with standby'
  /** In a server: the JSON of its `ServerConfig`. */
  readonly address: string
  /** The directory in which BullMQ and pg-boss are installed. */
  readonly libraries: string
}

type Handle = (value: unknown) => Promise<void>

/** The same queue in each library. */
export interface JobQueue {
  add(value: object): Promise<unknown>
  addAll(values: readonly object[]): Promise<unknown>
  /** Runs jobs until `close`. Calls `onDone` for each one once its end is on disk. */
  work(concurrency: number, handle: Handle, onDone: () => void): void
  close(): Promise<unknown> | void
}

/** Done jobs that a queue keeps: the default of rxraft. */
const KEEP = 10_000

export async function openQueue(target: Target, name: string): Promise<JobQueue> {
  const load = createRequire(join(target.libraries, 'package.json'))
  switch (target.name) {
    case 'rxraft':
      return rxraft(await (ownShop ??= connectTo(target.address).shop), name)
    case 'rxraft in a follower':
    case 'rxraft in each replica':
      return rxraft(await (ownShop ??= startNode(target.address)), name)
    case 'BullMQ':
      return bullMq(load('bullmq') as BullMq, target.address, name)
    case 'pg-boss':
    case 'pg-boss with standby':
      return pgBoss(load('pg-boss') as PgBoss, target.address, name)
  }
}

/** A process keeps its client or node for all runs, as an application does. */
let ownShop: Shop | Promise<Shop> | undefined

async function startNode(config: string): Promise<Shop> {
  const node = nodeOf(JSON.parse(config) as ServerConfig)
  node.connect()
  await node.ready()
  return coordinate(node)
}

async function rxraft(shop: Shop, name: string): Promise<JobQueue> {
  const queue = shop.queue<object, void>(name)
  await queue.counts()
  const workers = new Subscription()
  return {
    add: (value) => queue.add(value),
    addAll: (values) => queue.addAll(values.map((value) => ({ value }))),
    work: (concurrency, handle, onDone) =>
      workers.add(queue.work(({ value }) => handle(value), { concurrency }).subscribe(onDone)),
    close: () => workers.unsubscribe(),
  }
}

interface Closable {
  close(): Promise<void>
}

interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => Closable & {
    waitUntilReady(): Promise<unknown>
    add(name: string, data: object): Promise<unknown>
    addBulk(jobs: object[]): Promise<unknown>
  }
  readonly Worker: new (
    name: string,
    handle: (job: { data: unknown }) => Promise<void>,
    options: object,
  ) => {
    on(event: 'completed', listener: () => void): Closable
  }
}

async function bullMq({ Queue, Worker }: BullMq, address: string, name: string): Promise<JobQueue> {
  const [host, port] = address.split(':')
  const connection = { host, port: Number(port) }
  const queue = new Queue(name, { connection })
  const opened: Closable[] = [queue]
  await queue.waitUntilReady()
  return {
    add: (data) => queue.add('job', data),
    addAll: (values) => queue.addBulk(values.map((data) => ({ name: 'job', data }))),
    work(concurrency, handle, onDone) {
      const options = { connection, concurrency, removeOnComplete: { count: KEEP } }
      opened.push(new Worker(name, ({ data }) => handle(data), options).on('completed', onDone))
    },
    close: () => Promise.all(opened.map((item) => item.close())),
  }
}

type PgBoss = new (options: object) => {
  start(): Promise<unknown>
  stop(options: object): Promise<unknown>
  createQueue(name: string): Promise<unknown>
  send(name: string, data: object): Promise<unknown>
  insert(jobs: object[]): Promise<unknown>
  fetch(name: string, options: object): Promise<{ id: string; data: unknown }[]>
  complete(name: string, ids: string[]): Promise<unknown>
}

async function pgBoss(Boss: PgBoss, address: string, name: string): Promise<JobQueue> {
  const boss = new Boss({ connectionString: `postgres://bench@${address}/postgres`, max: 32 })
  await boss.start()
  await boss.createQueue(name)
  let isClosed = false
  let working: Promise<void> | undefined
  // `boss.work` fetches at most twice a second, which would measure only that pause.
  async function work(batchSize: number, handle: Handle, onDone: () => void) {
    while (!isClosed) {
      const jobs = await boss.fetch(name, { batchSize, priority: false })
      await Promise.all(jobs.map(({ data }) => handle(data)))
      await (jobs.length === 0
        ? sleep(10)
        : boss.complete(
            name,
            jobs.map(({ id }) => id),
          ))
      jobs.forEach(onDone)
    }
  }
  return {
    add: (data) => boss.send(name, data),
    addAll: (values) => boss.insert(values.map((data) => ({ name, data }))),
    work: (...args) => void (working = work(...args)),
    async close() {
      isClosed = true
      await working
      await boss.stop({ graceful: false })
    },
  }
}
