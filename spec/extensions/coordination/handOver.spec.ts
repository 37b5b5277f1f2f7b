import { NEVER, type Observable } from 'rxjs'
import { combine, raft, type PartContext, type RaftNode } from 'rxraft'
import { coordinate, coordination, enqueue, type WorkOptions } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { steadyTime } from '../../support/steadyScheduler.ts'
import { handleOf } from '../thread/inProcess.ts'
import { record } from './world.ts'

interface Order {
  readonly type: 'book' | 'look'
  readonly job?: string
}

const run = ({ job }: Order, context: PartContext) => job && enqueue(context, 'q', job)
const MACHINES = {
  'a reducer': () => ({
    initial: 0,
    apply: (_: number, order: Order, context: PartContext) => [0, run(order, context)] as const,
  }),
  SQLite: () =>
    sqlite(temporaryPath(), {
      migrations: ['create table a (b)'],
      apply: (_, order: Order, context) => run(order, context),
    }),
}

/** Servers in real time, each with a worker that waits. One `book` has added a job. */
async function start(
  ids: string,
  options: WorkOptions,
  create: () => unknown = MACHINES['a reducer'],
  inThread = false,
) {
  const net = network()
  const nodes = [...ids].map((id): RaftNode<unknown, unknown, unknown, unknown> => {
    const app = create() as ReturnType<(typeof MACHINES)['a reducer']>
    const machine = combine({ app, ...coordination }, { main: 'app' })
    const transport = net.join(id)
    return raft({
      id,
      members: [...ids],
      machine,
      transport,
      storage: memory(),
      log: false,
      ...steadyTime,
    })
  })
  for (const node of nodes) {
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
  }
  await Promise.all(nodes.map((node) => node.ready()))
  const starts: string[] = []
  const handles = nodes.map((node) => (inThread ? handleOf(node).node : node))
  const queues = handles.map((node) =>
    coordinate(node, { sessionTimeout: 3_600_000 }).queue<string>('q'),
  )
  const log: string[] = []
  const indexes: number[] = []
  nodes[0]!.commits$.subscribe(({ command, index }) => {
    const { type } = (Array.isArray(command) ? command[1] : command) as { type: string }
    if (!['book', 'look', 'add', 'work'].includes(type)) return
    indexes[log.length] = index
    log.push(type)
  })
  for (const [i, queue] of queues.entries()) {
    const handle = ({ value }: { value: string }): Observable<never> | Promise<unknown> => {
      starts.push(ids[i]!)
      return value === 'endless' ? NEVER : queue.counts()
    }
    await queue.setSchedule('needs the latest rules', '@yearly', '', { startAt: 8e15 })
    record(queue.work(handle, options))
    await eventually(() => log.length > i)
  }
  /** Waits until each job has begun, and each worker has its results. */
  async function calm() {
    await eventually(async () => {
      const { waiting, running, completed } = await queues[0]!.counts()
      return waiting === 0 && running + completed === starts.length && running <= endless
    })
    for (const queue of queues) await queue.counts()
    await new Promise(setImmediate)
  }
  let endless = 0
  /** The commands that an order causes. A job that is handed over runs when the order has its result. */
  async function order(at: number, given: Order) {
    const before = log.length
    const node = nodes[at]!
    if (given.job === 'endless') endless++
    const steps = record(node.tools.steps$)
    // A request begins outside a microtask.
    await new Promise((resolve) => setImmediate(() => resolve(handles[at]!.apply(given))))
    await calm()
    steps.stop()
    // A database may apply one commit in several steps, if it takes long.
    const [ordered, asked = Infinity] = indexes.slice(before)
    const { state } = steps.values.find(({ state }) => state.commitIndex >= ordered!)!
    const isHandedOver = state.commitIndex >= asked
    return { commands: log.slice(before).join(), isHandedOver }
  }
  await order(0, { type: 'book', job: 'first' })
  starts.fill('')
  return { order, queues, calm, log, startedOn: () => starts.join('') }
}

const HANDED_OVER = { commands: 'book,work,work', isHandedOver: true }

it.each([
  ['a reducer', 1],
  ['a reducer', 10],
  ['SQLite', 10],
] as const)(
  'a command of %s hands its job over in its commit: concurrency %i',
  async (kind, concurrency) => {
    const { order } = await start('a', { concurrency }, MACHINES[kind])
    expect(await order(0, { type: 'book', job: 'x' })).toEqual(HANDED_OVER)
  },
)

it.each(['a', 'abc'])('the handle of a thread hands a job over too: servers %s', async (ids) => {
  const { order } = await start(ids, { concurrency: 10 }, undefined, true)
  for (const at of [...ids].keys())
    expect(await order(at, { type: 'book', job: 'x' })).toEqual(HANDED_OVER)
})

it('each of three replicas hands a job to its own worker, whose turn it may not be', async () => {
  const { order, queues, calm, log, startedOn } = await start('abc', { concurrency: 10 })
  for (const at of [2, 2, 1, 0, 0])
    expect(await order(at, { type: 'book', job: 'x' })).toEqual(HANDED_OVER)
  log.length = 0
  await queues[0]!.add('x')
  await calm()
  expect([startedOn(), log.join()]).toEqual(['ccbaaa', 'add,work,work'])
})

it('a worker that runs a job leaves the next one to those that have waited longer', async () => {
  const { order, startedOn } = await start('ab', { concurrency: 10 })
  for (let i = 0; i < 4; i++) await order(0, { type: 'book', job: 'endless' })
  expect(startedOn()).toBe('abab')
})

it('no worker asks behind a kind of command that never or seldom adds a job', async () => {
  const { order } = await start('a', {})
  expect((await order(0, { type: 'look' })).commands).toBe('look')
  expect((await order(0, { type: 'book' })).commands).toBe('book,work')
  for (let i = 0; i < 3; i++) {
    expect((await order(0, { type: 'book', job: 'x' })).commands).toBe('book,work,work')
    expect((await order(0, { type: 'book' })).commands).toBe('book')
  }
})
