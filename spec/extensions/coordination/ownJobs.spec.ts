// A process may block after it has added a job, or have a broken worker. So it has no claim on that job.
import { combine, raft, type PartContext, type RaftNode } from 'rxraft'
import { coordinate, coordination, enqueue, type WorkOptions } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { handleOf } from '../thread/inProcess.ts'
import { record } from './world.ts'

interface Order {
  readonly type: 'book'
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
    if (!['book', 'add', 'work'].includes(type)) return
    indexes[log.length] = index
    log.push(type)
  })
  for (const [i, queue] of queues.entries()) {
    const handle = (): Promise<unknown> => {
      starts.push(ids[i]!)
      return queue.counts()
    }
    await queue.setSchedule('needs the latest rules', '@yearly', '', { startAt: 8e15 })
    record(queue.work(handle, options))
    await eventually(() => log.length > i)
  }
  /** Waits until each job has begun, and each worker has its results. */
  async function calm() {
    await eventually(async () => {
      const { waiting, running, completed } = await queues[0]!.counts()
      return waiting === 0 && running === 0 && completed === starts.length
    })
    for (const queue of queues) await queue.counts()
    await new Promise(setImmediate)
  }
  /** The commands that an order causes. A job that is handed over runs when the order has its result. */
  async function order(at: number, given: Order) {
    const before = log.length
    const node = nodes[at]!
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
  return { order, queues, calm, startedOn: () => starts.join('') }
}

it.each([
  ['a reducer', false],
  ['SQLite', false],
  ['a reducer', true],
] as const)(
  'no worker holds the job of a command before its process has answered the wake-up: %s, in a thread: %s',
  async (kind, inThread) => {
    const { order } = await start('a', { concurrency: 10 }, MACHINES[kind], inThread)
    expect(await order(0, { type: 'book', job: 'x' })).toEqual({
      commands: 'book,work,work',
      isHandedOver: false,
    })
  },
)

it.each(['add', 'enqueue'])(
  'a process that calls %s gets no more jobs than other idle workers',
  async (way) => {
    const { order, queues, calm, startedOn } = await start('abc', { concurrency: 10 })
    for (let i = 0; i < 6; i++)
      await (way === 'add' ? queues[0]!.add('x').then(calm) : order(0, { type: 'book', job: 'x' }))
    expect([...startedOn()].sort().join('')).toBe('aabbcc')
  },
)
