import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import {
  concat,
  filter,
  firstValueFrom,
  from,
  fromEvent,
  interval,
  lastValueFrom,
  mergeMap,
  NEVER,
  Observable,
  of,
  Subject,
  Subscription,
  take,
  takeUntil,
  tap,
  throwError,
  toArray,
  VirtualTimeScheduler,
  type ObservableInput,
} from 'rxjs'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { latency } from '../../../adapters/transport/memory.ts'
import { Overloaded, Stopped, StorageError } from '../../../lib/protocol/errors.ts'
import type { Loaded } from '../../../lib/protocol/storage.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import type { Applied, RaftNode, Status } from '../../../lib/types/node.ts'
import type { RaftOptions } from '../../../lib/options/options.ts'
import { commitsFrom } from '../../../operators/commitsFrom.ts'
import { propose } from '../../../operators/propose.ts'
import { query } from '../../../operators/query.ts'
import { whileLeader } from '../../../operators/whileLeader.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'
import { uncaughtDuring } from '../../operators/support.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'
import { raft } from '../../support/standIn.ts'
import { bundleCode } from '../../../tools/rig/bundle.ts'
import { SHOW_ERRORS, startNode } from '../../../tools/rig/child.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { memory } from 'rxraft/storage/memory'

type Sum = RaftNode<number, number, 'total', number>

const sum = {
  initial: 0,
  apply: (total: number, by: number) => [total + by, total + by] as const,
  query: (total: number, _: 'total') => total,
}

const directory = temporaryDirectories()
const root = fileURLToPath(new URL('../../../', import.meta.url))
const read = (path: string): string => readFileSync(root + path, 'utf8')

let running = new Subscription()
afterEach(() => {
  running.unsubscribe()
  running = new Subscription()
})

/** Creates a single server. Once connected, it soon leads. */
const singleServer = (
  options: Partial<RaftOptions<number, number, number, 'total', number>> = {},
): Sum =>
  raft({
    id: 'a',
    machine: sum,
    electionTimeout: [4, 8],
    heartbeat: 2,
    storage: memory(),
    ...options,
  })

const start = (node: Sum): Subscription => {
  const connection = node.connect()
  running.add(connection)
  return connection
}

const elected = (node: Sum) => firstValueFrom(node.leader$.pipe(filter(Boolean)))

/** Starts a single server, and waits until it leads. */
const startLeader = async (): Promise<Sum> => {
  const node = singleServer()
  start(node)
  await elected(node)
  return node
}

const resultOf = (node: Sum, command: number) => lastValueFrom(node.propose(command))
const totalOf = (node: Sum) => firstValueFrom(node.query('total'))

/** Records all values of a stream, and how it ends. */
function record<T>(stream: Observable<T>): { values: T[]; end: unknown } {
  const seen: { values: T[]; end: unknown } = { values: [], end: undefined }
  stream.subscribe({
    next: (value) => seen.values.push(value),
    error: (error: unknown) => (seen.end = error),
    complete: () => (seen.end = 'complete'),
  })
  return seen
}

const streamsOf = ({ leader$, role$, members$, status$, commits$, trace$ }: Sum) =>
  [leader$, role$, members$, status$, commits$, trace$] as Observable<unknown>[]

/** Runs three servers with a latency of 1 ms in virtual time, and returns the leader after a second. */
function three(seed = 1) {
  const scheduler = new VirtualTimeScheduler(undefined, 1000)
  const ids = ['a', 'b', 'c']
  const link = () => latency(1, scheduler)
  const servers = cluster({ ids, machine: sum, link, scheduler, seed })
  const traces = ids.map((id) => record(servers.watch(id, (node) => node.trace$)))
  running.add(servers.connect())
  scheduler.flush()
  return { servers, traces }
}

/** Converts an Observable into an asynchronous iterable that unsubscribes at its end. */
async function* eachValueFrom<T>(stream: Observable<T>): AsyncGenerator<T> {
  const values: T[] = []
  let wake = (): void => undefined
  const subscription = stream.subscribe((value) => {
    values.push(value)
    wake()
  })
  try {
    for (;;) {
      while (values.length > 0) yield values.shift()!
      await new Promise<void>((resolve) => (wake = resolve))
    }
  } finally {
    subscription.unsubscribe()
  }
}

/** The exported operators, and a file that two of them share. */
const operators = [
  ...[...read('operators/index.ts').matchAll(/^export \{ \w+ \} from '\.\/(.+)\.ts'$/gm)].map(
    ([, name]) => name!,
  ),
  'inOrder',
]

describe('the laws of the streams', () => {
  it('law 1: streams are hot and shared, and replay to a late subscriber at once', async () => {
    let count = 0
    const apply = (total: number, by: number) => {
      count++
      return sum.apply(total, by)
    }
    const node = singleServer({ machine: { ...sum, apply } })
    expect(start(node)).toBe(node.connect())
    await elected(node)
    const early = [record(node.commits$), record(node.commits$)]
    await resultOf(node, 5)
    expect(count).toBe(1)
    expect(early.map(({ values }) => values.length)).toEqual([1, 1])
    const late = streamsOf(node).map((stream) => record(stream).values.length)
    expect(late).toEqual([1, 1, 1, 1, 0, 0])

    const { servers } = three()
    const [leader] = await firstValueFrom(servers.leaders$)
    for (const id of servers.ids) {
      expect(record(servers.node(id).leader$).values).toMatchObject([{ id: leader }])
    }
  })

  it('law 2: streams complete when the node stops, and error with the cause when it fails', async () => {
    const node = await startLeader()
    const ends = streamsOf(node).map(record)
    node.connect().unsubscribe()
    expect(ends.map(({ end }) => end)).toEqual(ends.map(() => 'complete'))

    const lost = new StorageError('the disk is gone')
    const nothing: Loaded = { type: 'restored', term: 0, vote: undefined, batches: [] }
    const storage: Storage = (saves) =>
      concat(of(nothing), saves.pipe(mergeMap(() => throwError(() => lost))))
    const failing = singleServer({ storage })
    const errors = streamsOf(failing).map(record)
    const proposal = lastValueFrom(from([1]).pipe(propose(failing))).catch((e: unknown) => e)
    start(failing)
    const stopped = await proposal
    expect(errors.map(({ end }) => end)).toEqual(errors.map(() => lost))
    expect(stopped).toBeInstanceOf(Stopped)
    expect(stopped).toMatchObject({ cause: lost })
  })

  it('law 3: after unsubscribing everything, no handle is left and the process exits', async () => {
    const script = `
      import { filter, take } from 'rxjs'
      import { raft } from './node/raft.ts'
      import { file } from './adapters/storage/file.ts'
      import { tcp } from './adapters/transport/tcp.ts'
      const machine = { initial: 0, apply: (n, by) => [n + by, n + by], query: (n) => n }
      const storage = file(${JSON.stringify(directory())})
      const transport = tcp({ id: 'a', cluster: 'c', listen: '127.0.0.1:0', peers: {} })
      const node = raft({ id: 'a', machine, storage, transport })
      const watching = node.status$.subscribe()
      const life = node.connect()
      node.leader$.pipe(filter(Boolean), take(1)).subscribe(() => {
        watching.add(node.query(0, { timeout: 3_600_000 }).subscribe())
        watching.add(node.propose(2, { timeout: 3_600_000 }).subscribe({ complete: () => {
          console.log(process.getActiveResourcesInfo().join())
          setImmediate(() => {
            watching.unsubscribe()
            life.unsubscribe()
          })
        } }))
      })`
    const program = await bundleCode(script, `${directory()}/program.mjs`)
    const child = startNode([program], SHOW_ERRORS)
    const { code, signal } = await child.endWithin(15_000)
    expect(child.stdout).toContain('TCP')
    expect(child.stdout).toContain('Timeout')
    expect([code, signal]).toEqual([0, null])
  })

  it.each<[string, (node: Sum, own: Subscription) => void]>([
    ['proposes', (node) => node.submit(10, { applied: () => undefined, failed: () => undefined })],
    ['unsubscribes', (_, own) => own.unsubscribe()],
    ['stops the node', (node) => node.connect().unsubscribe()],
  ])('law 4: every observer sees the same events if one of them %s', async (_, meddle) => {
    const node = await startLeader()
    const first = [record(node.trace$), record(node.commits$), record(node.status$)]
    const own = new Subscription()
    let isDone = false
    const meddleOnce = ({ command }: Applied<number, number>): void => {
      if (isDone || command !== 5) return
      isDone = true
      meddle(node, own)
    }
    own.add(node.commits$.subscribe(meddleOnce))
    const last = [record(node.trace$), record(node.commits$), record(node.status$)]
    last[2]!.values.shift() // Both received a replayed value, but at different times.
    first[2]!.values.shift()
    await resultOf(node, 5).catch(() => undefined)
    if (first[0]!.end === undefined) await resultOf(node, 7)
    node.connect().unsubscribe()
    expect(isDone).toBe(true)
    expect(first[1]!.values.length).toBeGreaterThan(0)
    expect(last).toEqual(first)
    const statuses = last[2]!.values as Status[]
    const applied = statuses.map(({ appliedIndex }) => appliedIndex)
    expect(applied).toEqual([...applied].sort((a, b) => a - b))
  })

  it('law 5: a subscriber that throws neither stalls nor kills the node, and queues are bounded', async () => {
    const broken = new Error('a broken subscriber')
    const node = await startLeader()
    const fail = (): never => {
      throw broken
    }
    const after = record(node.commits$)
    const broke = new Subscription()
    const thrown = await uncaughtDuring(async () => {
      for (const stream of streamsOf(node)) broke.add(stream.subscribe(fail))
      node.submit(1, { applied: fail, failed: fail, queued: fail, committed: fail })
      await resultOf(node, 2)
      broke.unsubscribe()
    })
    expect(thrown.length).toBeGreaterThanOrEqual(9)
    expect(new Set(thrown)).toEqual(new Set([broken]))
    expect(after).toMatchObject({ values: [{ result: 1 }, { result: 3 }], end: undefined })
    expect(await resultOf(node, 4)).toMatchObject({ result: 7 })

    // Commands wait while the node has no leader. Their number is limited, and further ones fail.
    const fast$ = new Subject<number>()
    const idle = singleServer()
    const bounded = record(propose(idle, { concurrency: 4, buffer: 16 })(fast$))
    for (let i = 0; i < 20; i++) fast$.next(1)
    expect(bounded.end).toBeUndefined()
    fast$.next(1)
    expect(fast$.observed).toBe(false)
    start(idle)
    expect(await eventually(() => bounded.end)).toBeInstanceOf(Overloaded)
    expect(bounded.values).toHaveLength(20)
    await elected(idle)
    expect(await resultOf(idle, 3)).toMatchObject({ type: 'applied' })
  })

  it.each<[string, () => ObservableInput<number>]>([
    ['an array', () => [1, 2, 3]],
    ['an Observable', () => of(1, 2, 3)],
    ['a promise', () => Promise.resolve(6)],
    ['an async iterable', () => eachValueFrom(concat(of(1, 2, 3), NEVER).pipe(take(3)))],
    ['a Web stream', () => new Blob(['\x01\x02\x03']).stream().pipeThrough(bytesOf())],
  ])('law 6: a stream may be %s', async (_, source) => {
    const node = await startLeader()
    const results$ = propose(node)(source()).pipe(filter((total) => total === 6))
    expect(await firstValueFrom(results$)).toBe(6)
    expect(await firstValueFrom(query(node)(Promise.resolve('total' as const)))).toBe(6)
    const work$ = node.role$.pipe(whileLeader(source), take(1))
    expect([1, 6]).toContain(await firstValueFrom(work$))
  })

  it('law 7: a scheduler is the last, optional parameter, and nothing uses another clock', () => {
    const timed = operators.filter((name) => /: SchedulerLike/.test(read(`operators/${name}.ts`)))
    const without = (end: RegExp) => timed.filter((name) => !end.test(read(`operators/${name}.ts`)))
    expect(without(/: SchedulerLike( = \w+)?,?\s*\)/)).toEqual([])
    expect(without(/: SchedulerLike = \w+,?\s*\)/)).toEqual([])

    const clocks = [vi.spyOn(Date, 'now'), vi.spyOn(performance, 'now')]
    const timers = [vi.spyOn(globalThis, 'setTimeout'), vi.spyOn(globalThis, 'setInterval')]
    const forbidden = [vi.spyOn(Math, 'random'), ...clocks, ...timers]
    try {
      const [once, again] = [three(7).traces, three(7).traces]
      expect(forbidden.map((spy) => spy.mock.calls.length)).toEqual([0, 0, 0, 0, 0])
      expect(once[0]!.values.length).toBeGreaterThan(10)
      expect(again).toEqual(once)
    } finally {
      forbidden.forEach((spy) => spy.mockRestore())
    }
  })

  it('law 8: propose(node) slows a fast source down, without dropping or buffering its values', async () => {
    const node = singleServer()
    let [taken, ahead] = [0, 0]
    const totals: number[] = []
    const ones = function* () {
      while (taken < 1000) {
        ahead = Math.max(ahead, ++taken - totals.length)
        yield 1
      }
    }
    const done = propose(node, { concurrency: 8 })(ones()).forEach((total) => totals.push(total))
    expect(taken).toBe(8) // Without a leader the operator waits, and does not fail.
    start(node)
    await done
    expect(totals).toEqual(Array.from({ length: 1000 }, (_, i) => i + 1))
    expect(ahead).toBe(8)
  })

  it('law 9: retry() and resubscribing to a proposal apply it exactly once', async () => {
    const node = await startLeader()
    const proposal$ = node.propose(5)
    expect(await totalOf(node)).toBe(0)
    const first = await lastValueFrom(proposal$)
    expect(await lastValueFrom(proposal$)).toEqual(first)
    expect(await totalOf(node)).toBe(5)
    await lastValueFrom(node.propose(5))
    expect(await totalOf(node)).toBe(10)
  })

  it('law 10: firstValueFrom, for await and AbortSignal work as usual', async () => {
    const node = await startLeader()
    expect(await firstValueFrom(node.propose(1))).toMatchObject({ type: 'queued' })
    expect(await resultOf(node, 1)).toMatchObject({ type: 'applied', result: 2 })

    const seen: number[] = []
    for await (const { command } of eachValueFrom(commitsFrom(node, 1))) {
      seen.push(command)
      if (seen.length < 4) node.submit(7, { applied: () => undefined, failed: () => undefined })
      if (seen.length === 4) break
    }
    expect(seen).toEqual([1, 1, 7, 7])

    const abort = new AbortController()
    const read$ = interval(1).pipe(mergeMap(() => node.query('total')))
    const answers$ = read$.pipe(
      tap(() => queueMicrotask(() => abort.abort())),
      takeUntil(fromEvent(abort.signal, 'abort')),
      toArray(),
    )
    expect((await lastValueFrom(answers$)).length).toBeGreaterThan(0)
    expect(await resultOf(node, 1)).toMatchObject({ type: 'applied' })
  })

  it('law 11: operators do nothing until subscribed, can be reused, and clean up', async () => {
    const node = await startLeader()
    const [log, operator] = [[] as string[], propose(node)]
    const source = (name: string) =>
      new Observable<number>((subscriber) => {
        log.push(`${name} on`)
        subscriber.next(1)
        return () => log.push(`${name} off`)
      })
    const [a$, b$] = [operator(source('a')), operator(source('b'))]
    const work$ = node.role$.pipe(whileLeader(() => source('work')))
    expect(log).toEqual([])
    expect(await totalOf(node)).toBe(0)
    const totals = await Promise.all([a$, b$, a$].map((total$) => firstValueFrom(total$)))
    expect(totals).toEqual([1, 2, 3])
    expect(await firstValueFrom(work$)).toBe(1)
    const count = (what: string): number => log.filter((line) => line.endsWith(what)).length
    expect([count(' on'), count(' off')]).toEqual([4, 4])

    work$.subscribe()
    node.connect().unsubscribe()
    expect([count('work on'), count('work off')]).toEqual([2, 2])
  })

  it.each(operators)('law 12: %s has a marble diagram and a test', (name) => {
    const docstrings = read(`operators/${name}.ts`).match(/\/\*\*[^]*?\*\//g) ?? []
    const drawings = docstrings.flatMap((text) => text.match(/```\n[^]*?```/g) ?? [])
    expect(drawings.some((drawing) => /^ \* \S.* .*-{2,}/m.test(drawing))).toBe(true)
    expect(read(`spec/operators/${name}.spec.ts`)).toMatch(
      new RegExp(`\\b${name.split('/').at(-1)!}[(<]`),
    )
  })
})

/** Emits bytes one by one. */
const bytesOf = () =>
  new TransformStream<Uint8Array, number>({
    transform: (chunk, controller) => chunk.forEach((byte) => controller.enqueue(byte)),
  })
