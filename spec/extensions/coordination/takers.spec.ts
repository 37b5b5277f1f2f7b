import { firstValueFrom, NEVER, share, Subject } from 'rxjs'
import { combine, raft } from 'rxraft'
import { coordinate, coordination, type Job, type WorkOptions } from 'rxraft/coordination'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { record } from './world.ts'

/** One server in real time, with a worker that has done a job and waits. */
async function start(handle: (job: Job<string>) => unknown, options?: WorkOptions) {
  const node = raft({ id: 'a', machine: combine(coordination), log: false })
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  const queueOf = () => coordinate(node, { sessionTimeout: 3_600_000 }).queue<string>('q')
  const ended$ = queueOf()
    .work((job) => (job.value === 'first' ? null : handle(job)), options)
    .pipe(share())
  record(ended$)
  const queue = queueOf()
  await Promise.all([firstValueFrom(ended$), queue.add('first')])
  await queue.counts()
  await new Promise(setImmediate)
  const commits: string[][] = []
  node.tools.steps$.subscribe(({ applied }) => {
    const results = applied.flatMap(
      ({ results }) => results as { command?: [string, { type: string }] }[],
    )
    // Ticks and renewals come at any time.
    const types = results
      .map(({ command }) => command?.[1].type)
      .filter((type) => type === 'add' || type === 'work')
    if (types.length > 0) commits.push(types)
  })
  return { node, queue, ended$, commits }
}

it.each([1, 10])(
  'a job for a waiting worker of the same node takes two commits: concurrency %i',
  async (concurrency) => {
    const slow = () => new Promise(setImmediate).then(() => new Promise(setImmediate))
    const { queue, ended$, commits } = await start(slow, { concurrency })
    await Promise.all([firstValueFrom(ended$), queue.add('x')])
    await new Promise(setImmediate)
    expect(commits).toEqual([['add', 'work'], ['work']])
  },
)

it('several jobs wake all workers alike', async () => {
  const { queue, ended$, commits } = await start(() => null)
  await Promise.all([firstValueFrom(ended$), queue.add('x'), queue.add('y')])
  expect(commits[0]).toEqual(['add'])
})

it('the caller has the id of its job before the handler starts', async () => {
  const known = new Set<number>()
  const { queue } = await start(({ id }) => known.has(id))
  const id = await queue.add('x')
  known.add(id)
  expect(await queue.result(id)).toBe(true)
})

it('a job that follows the request in the same commit wakes the worker', async () => {
  const started$ = new Subject<string>()
  const handle = ({ value }: Job<string>) => (started$.next(value), NEVER)
  const { node, queue, commits } = await start(handle, { concurrency: 2 })
  const started = record(started$)
  const other = coordinate(node).queue('q')
  await Promise.all([queue.add('x'), other.add('y')])
  await eventually(() => started.values.length === 2)
  expect(commits).toEqual([['add', 'work', 'add'], ['work']])
})
