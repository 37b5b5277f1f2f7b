// No promise of an operator depends on the pipe around it, or on the way in which a leadership ends.
import {
  BehaviorSubject,
  concat,
  connectable,
  defer,
  delay,
  EMPTY,
  filter,
  from,
  identity,
  interval,
  map,
  mergeMap,
  mergeWith,
  NEVER,
  noop,
  Observable,
  of,
  ReplaySubject,
  scan,
  share,
  shareReplay,
  Subject,
  switchMap,
  take,
  tap,
  throwError,
  timer,
  type SchedulerLike,
} from 'rxjs'
import { combine, defineMachine, NotLeader, partsOf, Stopped, type NodeOf } from 'rxraft'
import {
  commitsFrom,
  leaderChanges,
  propose,
  proposeWhenDue,
  query,
  whileLeader,
} from 'rxraft/operators'
import { describe, expect, it, onTestFinished } from 'vitest'
import { TestCluster } from '../adapters/client/harness.ts'
import { handleOf } from '../extensions/thread/inProcess.ts'
import { append, Servers } from '../node/machines/durable/support.ts'
import { itSampled } from '../support/releaseTier.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'

const offers = defineMachine({
  initial: { sum: 0, until: null as number | null },
  clock: true,
  commands: {
    add: (state, _: object) => [{ ...state, sum: state.sum + 1 }, state.sum + 1],
    open: (state, { until }: { until: number }) => [{ ...state, until }, 0],
    close: (state, _: object, { now }) =>
      state.until !== null && state.until <= now ? [{ ...state, until: null }, now] : [state, 0],
  },
  queries: { sum: ({ sum }) => sum, until: ({ until }) => until },
})
const machine = combine({ offers }, { main: 'offers' })
type Node = NodeOf<typeof machine>

const ADD = { type: 'add' } as const
const CLOSE = { type: 'close' } as const

/** `a` leads, and `b` is next. */
function start() {
  const servers = new VirtualCluster<unknown, unknown, unknown>()
  const { clock } = servers
  onTestFinished(servers.stop)
  for (const [place, id] of [...'abc'].entries()) {
    const timing = { electionTimeout: [10, 22], heartbeat: 3, random: () => place / 3 } as const
    servers.add(id, { machine: machine as never, members: [...'abc'], ...timing })
  }
  servers.ids.forEach(servers.start)
  servers.pass(50)
  const node = (id: string) => servers.node(id) as unknown as Node
  const transfer = (id: string, to: string) => node(id).transfer(to).subscribe({ error: noop })
  const inThread = (own: Node) =>
    handleOf(own, {}, (work) => clock.schedule(work)).node as unknown as Node
  return { servers, clock, node, transfer, inThread, a: node('a'), b: node('b') }
}
type World = ReturnType<typeof start>

/** Each takes 80 ms at most. */
const LOSSES: Record<string, (world: World) => unknown> = {
  'a stop': ({ a }) => void a.stop(),
  'a crash': ({ servers }) => servers.crash('a'),
  'a transfer': ({ transfer }) => transfer('a', 'b'),
  'an election': ({ servers, clock }) => {
    servers.partition([['a'], ['b', 'c']])
    clock.schedule(() => servers.partition(undefined), 60)
  },
  'a transfer that fails': ({ servers, clock, transfer }) => {
    servers.partition([['a', 'c'], ['b']])
    transfer('a', 'b')
    clock.schedule(() => servers.partition(undefined), 60)
  },
}

type Source = <T>(source$: Observable<T>, clock: SchedulerLike) => Observable<T>

const watched = <T>(shared$: Observable<T>): Observable<T> => (shared$.subscribe(), shared$)

/** These give a new subscriber the present value. */
const SOURCES: Record<string, Source> = {
  own: identity,
  piped: (source$) => source$.pipe(tap(noop)),
  copied: (source$) => source$.pipe(map((value) => structuredClone(value))),
  shared: (source$) => source$.pipe(share()),
  replayed: (source$) => watched(source$.pipe(shareReplay({ bufferSize: 1, refCount: true }))),
  delayed: (source$, clock) => source$.pipe(delay(4, clock)),
  late: (source$, clock) => timer(2, clock).pipe(switchMap(() => source$)),
}

const each = <T>(table: Record<string, T>) => Object.entries(table)

describe('whileLeader', () => {
  type Work = (node: Node, tick$: Observable<unknown>) => Observable<unknown>
  const per =
    (call: (node: Node) => Observable<unknown> | Promise<unknown>): Work =>
    (node, tick$) =>
      tick$.pipe(mergeMap(() => call(node)))
  const piped =
    (options: { ordered?: boolean; forward?: boolean }): Work =>
    (node, tick$) =>
      tick$.pipe(
        map(() => ADD),
        propose(node, options),
      )
  const CALLS: Record<string, Work> = {
    'node.propose': per((node) => node.propose(ADD)),
    'node.promises.propose': per((node) => node.promises.propose(ADD)),
    'node.apply': per((node) => node.apply(ADD)),
    'node.submit': per(
      (node) =>
        new Observable((to) =>
          node.submit(ADD, { applied: (it) => to.next(it), failed: (it) => to.error(it) }),
        ),
    ),
    'the propose of a part': per((node) => partsOf(node, machine).offers.propose(ADD)),
    propose: piped({}),
    'propose without order': piped({ ordered: false }),
    'propose with forward': piped({ forward: true }),
    'a shared propose': (node, tick$) => piped({ ordered: false })(node, tick$).pipe(share()),
    query: per((node) => query(node)([{ type: 'sum' }])),
  }

  type Form = (
    node: Node,
    work: () => Observable<unknown>,
    clock: SchedulerLike,
  ) => Observable<unknown>
  const FORMS: Record<string, Form> = {
    'the node': (node, work) => whileLeader(node, work),
    'a part': (node, work) => whileLeader(partsOf(node, machine).offers, work),
    status$: (node, work) => node.status$.pipe(whileLeader(work)),
    ...Object.fromEntries(
      each(SOURCES).map(([name, source]): [string, Form] => [
        `${name} roles`,
        (node, work, clock) => source(node.role$, clock).pipe(whileLeader(work)),
      ]),
    ),
  }

  async function run(world: World, node: Node, form: Form, work: Work, loss: string) {
    const { servers, clock, transfer } = world
    const seen = { values: 0, end: undefined as unknown }
    form(node, () => work(node, interval(1, clock)), clock).subscribe({
      next: () => seen.values++,
      error: (error: unknown) => (seen.end = error),
      complete: () => (seen.end = 'complete'),
    })
    await servers.advance(15, 5)
    expect(seen.values).toBeGreaterThan(0)
    LOSSES[loss]!(world)
    await servers.advance(80, 5)
    if (/stop|crash/.test(loss)) return expect(seen.end).toBe('complete')
    transfer('b', 'a')
    await servers.advance(15, 5)
    seen.values = 0
    await servers.advance(10, 5)
    expect(seen.end).toBeUndefined()
    expect(seen.values).toBeGreaterThan(0)
  }

  describe.each(Object.keys(LOSSES))('outlasts %s', (loss) => {
    // Only a transfer refuses calls while the server still leads.
    const stride = loss === 'a transfer' ? 1 : 4
    itSampled(each(CALLS), stride)('while its work calls %s', async ([, work]) => {
      const world = start()
      await run(world, world.a, FORMS['the node']!, work, loss)
    })

    itSampled(each(FORMS), stride)('on %s', async ([, form]) => {
      const world = start()
      await run(world, world.a, form, CALLS['node.propose']!, loss)
    })

    itSampled(
      [
        ['the node', 'node.submit'],
        ['the node', 'node.apply'],
        ['piped roles', 'node.propose'],
        ['shared roles', 'propose without order'],
      ] as const,
      2,
    )('on %s of a thread, while its work calls %s', async ([form, call]) => {
      const world = start()
      await run(world, world.inThread(world.a), FORMS[form]!, CALLS[call]!, loss)
    })
  })

  describe.each(['the node', 'piped roles'])('on %s', (name) => {
    it.each([new NotLeader('c'), new Stopped('none'), new Error('a bug')])(
      'errors with "%s" that is not about its own leadership, also after a transfer has failed',
      (error) => {
        const world = start()
        const { servers, clock, a } = world
        const [failure$, errors] = [new Subject<never>(), [] as unknown[]]
        const work = () => CALLS['node.propose']!(a, interval(1, clock)).pipe(mergeWith(failure$))
        FORMS[name]!(a, work, clock).subscribe({ error: (it: unknown) => errors.push(it) })
        LOSSES['a transfer that fails']!(world)
        servers.pass(80)
        expect(errors).toEqual([])
        failure$.error(error)
        expect(errors).toEqual([error])
      },
    )
  })
})

describe('proposeWhenDue', () => {
  const TIMES: Record<string, Source> = {
    ...SOURCES,
    'shared with a display': (source$) => watched(source$.pipe(share())),
    'relayed by a subject': (source$) => {
      const relay$ = connectable(source$)
      relay$.connect()
      return relay$
    },
    'relayed, and starting with nothing': (source$, clock) =>
      concat(from([undefined as never]), TIMES['relayed by a subject']!(source$, clock)),
    'ending with its time': <T>(source$: Observable<T>) => {
      const relay$ = new Subject<T>()
      source$.pipe(filter(Boolean), take(1)).subscribe(relay$)
      return relay$
    },
  }

  function closings(
    world: World,
    times: (node: Node) => Observable<number | null>,
    host = identity<Node>,
  ) {
    const results: number[] = []
    for (const id of 'abc') {
      const node = host(world.node(id))
      times(node)
        .pipe(proposeWhenDue(node, CLOSE))
        .subscribe((result) => results.push(result))
    }
    world.a.propose({ type: 'open', until: 200 }).subscribe()
    world.servers.pass(20)
    return results
  }

  describe.each(each(LOSSES))('keeps its time through %s', (loss, lose) => {
    itSampled(each(TIMES), loss === 'a crash' ? 1 : 7)('if the source is %s', ([, source]) => {
      const world = start()
      const own = (node: Node) => node.select(({ offers }) => offers!.until)
      const results = closings(world, (node) => source(own(node), world.clock))
      lose(world)
      world.servers.pass(250)
      expect(results).toEqual([200])
    })

    it('if each leader reads the state once', () => {
      const world = start()
      const once = (node: Node) =>
        node.select(({ offers }) => offers!.until).pipe(take(1), mergeWith(NEVER))
      const results = closings(world, (node) =>
        once(node).pipe(
          mergeWith(node === world.a ? node.select(({ offers }) => offers!.until) : EMPTY),
        ),
      )
      lose(world)
      world.servers.pass(145)
      expect(results[0]).toBe(200)
    })
  })

  it('keeps the time that its source remembers from before an election', () => {
    const world = start()
    const time$ = new Subject<number>()
    const first$ = time$.pipe(scan((first, time) => Math.min(first, time)))
    const results = closings(world, () => first$)
    time$.next(200)
    LOSSES['a crash']!(world)
    world.servers.pass(80)
    time$.next(5_000)
    world.servers.pass(55)
    expect(results[0]).toBe(200)
  })

  it('keeps the time of an async generator for a later leader', async () => {
    const world = start()
    const results: number[] = []
    async function* times() {
      yield await Promise.resolve(200)
    }
    proposeWhenDue(world.b, CLOSE)(times()).subscribe((result) => results.push(result))
    world.a.propose({ type: 'open', until: 200 }).subscribe()
    for (const [id, to] of ['ab', 'ba', 'ab']) {
      await world.servers.advance(20)
      world.transfer(id!, to!)
    }
    await world.servers.advance(150)
    expect(results).toEqual([200])
  })

  it('ignores an error of the source on a follower, and subscribes again', () => {
    const { servers, b, transfer } = start()
    const time$ = new Subject<number>()
    let subscriptions = 0
    const results: unknown[] = []
    defer(() => (subscriptions++ === 0 ? throwError(() => new Error('an outage')) : time$))
      .pipe(proposeWhenDue(b, ADD), take(1))
      .subscribe({ next: (it) => results.push(it), error: (it: unknown) => results.push(it) })
    servers.pass(1_010)
    time$.next(0)
    transfer('a', 'b')
    servers.pass(40)
    expect(results).toEqual([1])
  })

  it.each([
    { command: ADD, commands: 17 },
    { command: CLOSE, commands: 5 },
    { command: { type: 'open', until: 0 }, commands: 5 },
  ])(
    'slows down only without progress, also beside other commands: $command.type',
    ({ command, commands }) => {
      const { servers, clock, a } = start()
      let count = 0
      interval(1, clock).subscribe(() => a.submit(ADD, { applied: noop, failed: noop }))
      new BehaviorSubject(0).pipe(proposeWhenDue(a, command as typeof ADD)).subscribe(() => count++)
      servers.pass(200)
      expect(count).toBe(commands)
    },
  )
})

describe.each(each(LOSSES).filter(([name]) => !/stop|crash/.test(name)))(
  'through %s',
  (_, lose) => {
    itSampled(each(SOURCES), 3)(
      'the other operators lose nothing of a source that is %s',
      ([, source]) => {
        const world = start()
        const { servers, clock, a } = world
        const all = <T>(source$: Observable<T>, values: unknown[] = []): unknown[] => {
          source$.subscribe({
            next: (it) => values.push(it),
            error: (it: unknown) => values.push(it),
          })
          return values
        }
        const tick$ = new ReplaySubject<number>(20)
        interval(3, clock).pipe(take(20)).subscribe(tick$)
        const sums = all(
          source(tick$, clock).pipe(
            map(() => ADD),
            propose(a, { forward: true }),
          ),
        )
        const answers = all(
          source(tick$, clock).pipe(
            map(() => ({ type: 'until' }) as const),
            query(a),
          ),
        )
        const commits = all(source(commitsFrom(a, 1).pipe(map(() => 1)), clock))
        const leaders = all(source(leaderChanges(a), clock).pipe(map(({ leader }) => leader?.id)))
        servers.pass(15)
        lose(world)
        servers.pass(150)
        expect(sums).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
        expect([answers, commits]).toEqual([sums.map(() => null), sums.map(() => 1)])
        expect(leaders.at(-1) ?? 'a').toBe(all(a.leader$.pipe(map((it) => it?.id)))[0])
      },
    )
  },
)

it('an operator that cannot take a client says so', async () => {
  const client = (await TestCluster.open()).client() as never
  for (const [name, use] of each<() => unknown>({
    whileLeader: () => whileLeader(client, () => of(1)),
    proposeWhenDue: () => proposeWhenDue(client, 1 as never),
    commitsFrom: () => commitsFrom(client, 1),
    leaderChanges: () => leaderChanges(client),
  }))
    expect(use).toThrow(new RegExp(`the node of ${name}.*a client`))
})

it.each([
  { result: 1, pace: 'keeps its pace', commands: 22 },
  { result: 0, pace: 'slows down', commands: 5 },
])('proposeWhenDue $pace while a database answers $result', async ({ result, commands }) => {
  const world = new Servers()
  const { node } = world.add().start((store) => ({
    apply: async (...given) =>
      (await store.apply(...given)).map(() => ({ ok: true, result: result as never })),
  }))
  await world.settle(node.ready())
  const results: unknown[] = []
  new BehaviorSubject(0).pipe(proposeWhenDue(node, append('x'))).subscribe((it) => results.push(it))
  await world.advance(220)
  expect(results).toHaveLength(commands)
})
