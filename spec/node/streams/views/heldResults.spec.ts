import { concat, firstValueFrom, last, noop, of, take, throwError, type Observable } from 'rxjs'
import { combine, partsOf, type CommandFailed, type Status } from 'rxraft'
import { propose, query } from 'rxraft/operators'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ATTEMPT, type Cancelling } from '../../../../lib/support/attempt.ts'
import type { AwaitableCalls } from '../../../../lib/types/awaitable.ts'
import { VirtualCluster } from '../../../support/virtualCluster.ts'
import { account, collect, upTo } from '../support.ts'

const SELECTORS = 350

const machine = combine(
  { own: { ...account, query: (total: number, _: null) => total }, other: account },
  { main: 'own' },
)

/** Three servers, of which `a` leads. One has selectors that take 0.1 ms each, and so four slices. */
function start(id: string, options: object = {}, isReady = true) {
  const servers = new VirtualCluster<never, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  const { clock } = servers
  let spent = 0
  // As in an event loop, other work comes between two slices.
  const schedule: typeof clock.schedule = (work, ms, state) => clock.schedule(work, ms || 3, state)
  const scheduler = { now: () => clock.now() + spent, schedule }
  for (const [i, own] of [...'abc'].entries()) {
    servers.restart(own, {
      ...{ machine: machine as never, members: [...'abc'], random: () => i / 3, strict: false },
      ...{ electionTimeout: own === 'a' ? [5_000, 5_100] : [60_000, 70_000], heartbeat: 20 },
      ...(own === id && { scheduler, ...options }),
    })
  }
  if (isReady) servers.pass(6_000)
  const node = servers.node(id) as ReturnType<typeof servers.node> &
    AwaitableCalls<unknown, unknown, unknown, unknown>
  const part = partsOf(node as never, machine).own
  const cache = upTo(SELECTORS).map(() => -1)
  for (const i of cache.keys())
    part.select((total) => total).subscribe((total) => ((spent += 0.1), (cache[i] = total)))
  const write = (by = 1) => servers.node('a').submit(by, { applied: noop, failed: noop })
  const oldest = () => Math.min(...cache)
  /** Lets time pass until every selector but the last few slices has this total. */
  const passUntilLag = (total = 1): void => {
    while (cache[0]! < total) servers.pass(1)
    expect(oldest()).toBeLessThan(total)
  }
  return { servers, node, part, oldest, write, passUntilLag, spend: (ms: number) => (spent += ms) }
}

type World = ReturnType<typeof start>
type Way = (world: World, done: () => void) => unknown

const onLast = (call$: Observable<unknown>, done: () => void) =>
  call$.pipe(last()).subscribe(() => done())

const submit =
  (options?: object): Way =>
  ({ node }, done) =>
    node.submit(1, { applied: done, failed: noop }, options)

/** Writes at the leader, and calls once that has its result. */
const afterWrite =
  (way: (world: World, done: () => void, index: number) => unknown): Way =>
  (world, done) =>
    world.servers
      .node('a')
      .submit(1, { applied: (_, index) => void way(world, done, index), failed: noop })

const WAYS: Record<string, Way> = {
  apply: ({ node }, done) => node.apply(1).then(done),
  'apply of a part': ({ part }, done) => part.apply(1).then(done),
  'a command that fails': ({ node }, done) => (void node.apply(1), node.apply(-5).catch(done)),
  propose: ({ node }, done) => onLast(node.propose(1), done),
  'propose of a part': ({ part }, done) => onLast(part.propose(1), done),
  'promises.propose': ({ node }, done) => node.promises.propose(1).then(done),
  submit: submit(),
  'an ordered submit': submit({ ordered: true }),
  'the operator propose': ({ node }, done) => onLast(of(1).pipe(propose(node)), done),
  read: afterWrite(({ node }, done) => node.read(null).then(done)),
  'read of a part': afterWrite(({ part }, done) => part.read(null).then(done)),
  'read with atLeast': afterWrite(({ node }, done, atLeast) =>
    node.read(null, { consistency: { atLeast } }).then(done),
  ),
  query: afterWrite(({ node }, done) => firstValueFrom(node.query(null)).then(done)),
  'a query that the step of the write answers': ({ node, write }, done) => {
    const atLeast = (collect(node.status$)[0] as Status).appliedIndex + 1
    write()
    return firstValueFrom(node.query(null, { consistency: { atLeast } })).then(done)
  },
  readIndex: afterWrite(({ node }, done) => onLast(node.readIndex(), done)),
  'the operator query': afterWrite(({ node }, done) => onLast(of(null).pipe(query(node)), done)),
}

describe.each([
  ['the leader', 'a', false],
  ['a follower', 'b', false],
  ['a follower with pureQueries', 'b', true],
])('on %s, every selector has emitted', (_, id, pureQueries) => {
  it.each(Object.keys(WAYS))('before the result of %s', async (name) => {
    const world = start(id, { pureQueries, forward: true })
    const oldest = new Promise((resolve) => WAYS[name]!(world, () => resolve(world.oldest())))
    expect(await world.servers.settle(oldest)).toBe(1)
  })
})

it('every selector has emitted before ready() resolves', async () => {
  const { servers, node, oldest } = start('a', {}, false)
  const atReady = node.ready().then(oldest)
  servers.pass(4_990)
  expect(await servers.settle(atReady)).toBe(0)
})

it('under steady writes, results keep their order, and each waits for one round of the selectors', () => {
  const { servers, node, part, oldest } = start('a')
  const seen: { n: number; lacks: number; ms: number }[] = []
  for (const n of upTo(60)) {
    const begun = servers.clock.now()
    const done = () => seen.push({ n, lacks: n - oldest(), ms: servers.clock.now() - begun })
    onLast((n % 2 === 0 ? node : part).propose(1), done)
    servers.pass(1)
  }
  servers.pass(50)
  expect(seen.map(({ n }) => n)).toEqual(upTo(60))
  expect(seen.filter(({ lacks, ms }) => lacks > 0 || ms > 24)).toEqual([])
})

describe('a result that waits', () => {
  type End = (world: World, abort: AbortController) => unknown
  it.each<[string, End]>([
    ['its timeout', ({ spend }) => spend(20)],
    ['an abort', (_, abort) => abort.abort()],
    ['a stop', ({ node }) => void node.stop()],
    ['the end of its node', ({ node }) => node.connect().unsubscribe()],
  ])('outlasts %s', async (_, end) => {
    const [world, abort] = [start('a'), new AbortController()]
    const { servers, node, oldest } = world
    const results = Promise.all([
      node.apply(1, { timeout: 20, signal: abort.signal }).then((total) => [total, oldest()]),
      node.promises.propose(0, { timeout: 20 }).then(({ result }) => [result, oldest()]),
      node.apply(-5, { timeout: 20 }).catch(({ code }: CommandFailed) => [code, oldest()]),
    ])
    world.passUntilLag()
    end(world, abort)
    expect(await servers.settle(results)).toMatchObject([
      [1, 1],
      [expect.any(Number), 1],
      ['command-failed', 1],
    ])
  })

  it('comes before the error of the operator’s source, whatever the timeout', () => {
    const { servers, node } = start('a', { proposeTimeout: 5 })
    const commands$ = concat(
      of(1),
      throwError(() => new Error('broken')),
    )
    const seen = collect(commands$.pipe(propose(node)))
    servers.pass(50)
    expect(seen).toEqual([1, new Error('broken')])
  })

  it('keeps the operator from reading more values', () => {
    const { servers, node, oldest } = start('a')
    collect(propose(node, { concurrency: 1 })(upTo(50).fill(1)).pipe(take(2)))
    servers.pass(200)
    expect(oldest()).toBe(2)
  })
})

it('an observer of submit hears of each stage, and can withdraw its command', () => {
  const { servers, node } = start('a')
  const stages: string[] = []
  const note = (stage: string) => () => void stages.push(stage)
  const [queued, committed, applied] = ['queued', 'committed', 'applied'].map(note)
  const withdrawn: Cancelling = { [ATTEMPT]: undefined }
  node.submit(1, { queued: queued!, committed: committed!, applied: applied!, failed: noop })
  node.submit(1, Object.assign(withdrawn, { applied: applied!, failed: noop }), { ordered: true })
  expect(withdrawn[ATTEMPT]?.withdraw()).toBe('none')
  servers.pass(50)
  expect(stages).toEqual(['queued', 'committed', 'applied'])
})

it('a subscriber of a selector gets the result of its own apply', async () => {
  const { servers, part, oldest, write } = start('a')
  const inner = new Promise((resolve) =>
    part.state$.subscribe((total) => total === 1 && resolve(part.apply(1).then(oldest))),
  )
  write()
  expect(await servers.settle(inner)).toBe(2)
})

it('what allows an old state, or is no result, does not wait for the selectors', async () => {
  const { node, write, oldest, passUntilLag } = start('a', { maxCommandBytes: 100 })
  write()
  passUntilLag()
  expect(collect(node.query(null, { consistency: 'stale' }))).toEqual([1])
  expect(await node.read(null, { consistency: 'stale' })).toBe(1)
  await expect(node.apply('x'.repeat(200))).rejects.toThrow('100')
  expect(oldest()).toBe(0)
})
