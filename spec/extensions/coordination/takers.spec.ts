import { concatMap, delayWhen, firstValueFrom, NEVER, share, Subject, take } from 'rxjs'
import { combine, raft } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import {
  coordinate,
  coordination,
  serveCoordination,
  type Job,
  type WorkOptions,
} from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { record } from './world.ts'

type Target = Parameters<typeof coordinate>[0]

const createNode = () =>
  raft({ id: 'a', machine: combine(coordination), log: false, storage: memory() })
type Node = ReturnType<typeof createNode>

/** `isAllowed` gets the type of each command. */
async function clientOf(node: Node, isAllowed: (type: string) => boolean = () => true) {
  const listen = `127.0.0.1:${(await freePorts(1))[0]}`
  const allow = {
    command: (command: unknown) => isAllowed((command as [string, { type: string }])[1].type),
    query: () => true,
    watch: () => true,
  }
  const serving = serveClients(node, {
    cluster: 'shop',
    listen,
    allow,
    ...serveCoordination(node),
  }).subscribe()
  const client = connect({ cluster: 'shop', servers: [listen] })
  onTestFinished(() => (client.close(), serving.unsubscribe()))
  return client
}

/** One server in real time, with a worker that has done a job and waits. */
async function start(
  handle: (job: Job<string>) => unknown,
  options?: WorkOptions,
  targetOf: (node: Node) => Target | Promise<Target> = (node) => node,
) {
  const node = createNode()
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  const target = await targetOf(node)
  const queueOf = () => coordinate(target, { sessionTimeout: 3_600_000 }).queue<string>('q')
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

describe('a client', () => {
  it.each([1, 10])(
    'needs two commits for a job of its waiting worker: concurrency %i',
    async (concurrency) => {
      // The query takes a round trip, so a needless request would be in the log before the report.
      const { queue, ended$, commits } = await start(
        (): unknown => queue.counts(),
        { concurrency },
        clientOf,
      )
      await Promise.all([firstValueFrom(ended$), queue.add('x')])
      await queue.counts()
      expect(commits).toEqual([['add', 'work'], ['work']])
    },
  )

  it('has the id of its job before the handler starts', async () => {
    const known = new Set<number>()
    const { queue } = await start(({ id }) => known.has(id), {}, clientOf)
    const id = await queue.add('x')
    known.add(id)
    expect(await queue.result(id)).toBe(true)
  })

  it('keeps its worker if the server refuses the job', async () => {
    let refused = ''
    const { queue, ended$ } = await start(
      ({ value }) => value,
      {},
      (node) => clientOf(node, (type) => type !== refused),
    )
    refused = 'add'
    await expect(queue.add('x')).rejects.toMatchObject({ code: 'rejected' })
    refused = ''
    const [{ result }] = await Promise.all([firstValueFrom(ended$), queue.add('y')])
    expect(result).toBe('y')
  })

  it('runs a job whose command its request has overtaken', async () => {
    let isReordering = false
    const [asked$, added$] = [new Subject<void>(), new Subject<void>()]
    /** Applies `add` after `work`, and delivers the result of `work` after the wake-up. */
    const reordering = async (node: Node): Promise<Target> => {
      const client = await clientOf(node)
      return {
        query: (query: unknown) => client.query(query),
        watch: (what, from) => client.watch(what, from),
        propose(command, options) {
          const result$ = client.propose(command, options)
          const [, { type }] = command as [string, { type: string }]
          if (isReordering && type === 'add')
            return asked$.pipe(
              take(1),
              concatMap(() => result$),
            )
          if (!isReordering || type !== 'work') return result$
          isReordering = false
          return result$.pipe(delayWhen(() => (asked$.next(), added$)))
        },
      }
    }
    const { queue, ended$, commits } = await start(() => null, {}, reordering)
    const ended = firstValueFrom(ended$)
    isReordering = true
    await queue.add('x')
    await queue.counts()
    added$.next()
    await ended
    expect(commits).toEqual([['work'], ['add'], ['work'], ['work']])
  })
})
