// A test with a slip in its inputs fails, and says why.
import {
  delay,
  filter,
  identity,
  last,
  map,
  merge,
  NEVER,
  pipe,
  take,
  timer,
  type Observable,
} from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import {
  cluster,
  cuts,
  expectLeader,
  expectStream,
  network,
  seeded,
  slowDisks,
} from 'rxraft/testing'
import { latency } from 'rxraft/transport/memory'
import { describe, expect, it } from 'vitest'
import { marbles } from '../../../operators/support.ts'

type Hot = RunHelpers['hot']
type Draw = (hot: Hot, time: string, id: string) => unknown
type Options = Record<string, unknown>

/** Each input, with a fault of one server. */
const INPUTS = {
  crash$: (hot, time, id) => hot(`${time} ${id}`),
  restart$: (hot, time, id) => hot(`${time} ${id}`),
  partitions$: (_, time, id) => network(`${time} (${id})`),
  cuts$: (_, time, id) => cuts(`${time} (${id}>bc)`),
  storage: (_, time, id) => slowDisks(`${time} ${id}`, 500),
  end: (hot) => hot('70ms |'),
} satisfies Record<string, Draw>

const NAMES = Object.keys(INPUTS) as (keyof typeof INPUTS)[]
const FAULTS = NAMES.filter((name) => name !== 'end')
const STREAMS = FAULTS.filter((name) => name !== 'storage')

const PARSER = Reflect.get(TestScheduler, 'parseMarbles')

const piped = (input: unknown) => (input as Observable<unknown>).pipe(map(identity))

describe('cluster', () => {
  /** Claims that `a` stays the leader. */
  const test =
    (optionsOf: (hot: Hot) => Options, leader = '11ms a 55ms -') =>
    () =>
      marbles(({ hot }) => {
        const { end = hot('70ms |'), ...options } = optionsOf(hot)
        const servers = cluster(3, options)
        servers.failures$.subscribe()
        expectLeader(servers).toBe(leader)
        servers.connect(end as never)
      })

  const pairs = NAMES.flatMap((one, i) => NAMES.slice(i + 1).map((other) => [one, other] as const))
  // Both take the ids of servers, so only a guess could tell them apart.
  const unlike = pairs.filter((pair) => pair.join() !== 'crash$,restart$')
  it.each(unlike)('a test fails if %s and %s are swapped', (one, other) => {
    const swapped = (hot: Hot) => ({
      [other]: INPUTS[one](hot, '20ms', 'c'),
      [one]: INPUTS[other](hot, '30ms', 'c'),
    })
    expect(test(swapped)).toThrow(/should be (given as|swapped with|a function of)/)
  })

  it.each(FAULTS)(
    'a test fails if %s is misspelt, names no server, or is a bare string',
    (name) => {
      expect(test((hot) => ({ [name.slice(0, -1)]: INPUTS[name](hot, '20ms', 'a') }))).toThrow(
        `write ${name}`,
      )
      expect(test((hot) => ({ [name]: INPUTS[name](hot, '20ms', 'x') }))).toThrow('one of a, b, c')
      expect(test(() => ({ [name]: '20ms a' }))).toThrow(`${name} is "20ms a"`)
    },
  )

  it.each(FAULTS)(
    'a test fails if a marble of %s after the end would change its diagram',
    (name) => {
      const late = (end: string) => () =>
        marbles(({ hot }) => {
          const before = name === 'restart$' && { crash$: hot('(bc)') }
          const id = { restart$: 'b', storage: '(abc)' }[name as string] ?? 'a'
          const servers = cluster(3, { ...before, [name]: INPUTS[name](hot, '4ms', id) })
          expectLeader(servers).toBe(name === 'restart$' ? '50ms -' : '11ms a 40ms -')
          servers.connect(hot(end))
        })
      expect(late('2ms |')).toThrow(`the marble of ${name} at 4 ms`)
      expect(late('60ms |')).toThrow('but was')
    },
  )

  it.each(FAULTS)('a late marble of %s passes if it changes nothing that is asserted', (name) => {
    const late = (id: string) => (hot: Hot) => ({
      ...(name === 'restart$' && { crash$: hot('20ms c') }),
      [name]: INPUTS[name](hot, '40ms', id),
      end: hot('30ms |'),
    })
    test(late('a'), '11ms a 20ms -')()
    test(late('a'), '11ms a 18ms | 30ms -')()
    test(late('c'))()
  })

  it.each(STREAMS)('a test fails for a late marble behind a pipe in %s', (name) => {
    const late = (hot: Hot) => ({
      ...(name === 'restart$' && { crash$: hot('20ms c') }),
      [name]: piped(INPUTS[name](hot, '40ms', name === 'restart$' ? 'c' : 'a')),
      end: hot('30ms |'),
    })
    expect(test(late)).toThrow('before the end of the cluster at 30 ms')
    test(late, '11ms a 20ms -')()
  })

  it.each<[string, (hot: Hot) => Options]>([
    ['partitions$', () => ({ partitions$: network('3ms (a)') })],
    ['hot partitions$', (hot) => ({ partitions$: hot('3ms p', { p: [['a']] }) })],
    ['earlier hot partitions$', (hot) => ({ partitions$: hot('-p', { p: [['a']] }) })],
    ['cuts$', () => ({ cuts$: cuts('3ms (a>bc)') })],
    ['hot cuts$', (hot) => ({ cuts$: hot('3ms p', { p: [[...'ab'], [...'ac']] }) })],
    ['storage', () => ({ storage: slowDisks('3ms a', 500) })],
  ])('a marble of %s holds although all servers were down', (_, optionsOf) => {
    marbles(({ hot }) => {
      const restarts = { crash$: hot('2ms (abc)'), restart$: hot('5ms (abc)') }
      const servers = cluster(3, { ...restarts, ...optionsOf(hot) })
      expectStream(servers.leader$('c').pipe(last())).toBe('150ms b')
      servers.connect(hot('150ms |'))
    })
  })

  it.each(['', '40ms c'])(
    'a server restarts after its stop(), with the crashes "%s"',
    (crashes) => {
      marbles(({ hot }) => {
        const servers = cluster(3, { crash$: hot(crashes), restart$: hot('50ms c') })
        timer(20).subscribe(() => void servers.node('c').stop())
        expectStream(servers.watch('c', () => 's')).toBe('s 49ms s')
        servers.connect(hot('60ms |'))
      })
    },
  )

  it.each<[string, (hot: Hot) => Options, string]>([
    ['piped cuts as partitions', () => ({ partitions$: piped(cuts('20ms (a>b)')) }), 'as cuts$'],
    ['hot() as partitions', (hot) => ({ partitions$: hot('20ms (a|bc)') }), 'as from network('],
    ['groups as cuts', () => ({ cuts$: [[['a'], ['b', 'c']]] }), 'a list of [from, to]'],
    ['a promise', () => ({ crash$: Promise.resolve('a') }), 'in virtual time'],
    ['an end without hot()', () => ({ end: '70ms |' }), "such as hot('100ms |')"],
    ['a number as the end', () => ({ end: 70 }), "such as hot('100ms |')"],
    ['an end without its space', (hot) => ({ end: hot('70ms|') }), 'spaces around each time'],
    ['an end without its |', (hot) => ({ end: hot('----') }), 'a diagram with a |'],
    ['one storage for all', () => ({ storage: memory() }), '(id) => memory()'],
    ['one piped storage', () => ({ storage: pipe(delay(1), memory()) }), '(id) => memory()'],
    ['one link for all', () => ({ link: latency(1) }), '(from, to) => latency(1)'],
    ['one generator for all', () => ({ random: seeded(1) }), '(id) => seeded(1)'],
  ])('a test fails for %s', (_, optionsOf, remedy) => {
    expect(test(optionsOf)).toThrow(remedy)
  })

  it.each(['crash$', 'partitions$', 'cuts$'] as const)(
    'a test fails if it ends before the servers miss the leader that %s took',
    (name) => {
      const fault =
        (time: string, id: string, end = '30ms |') =>
        (hot: Hot) => ({
          end: hot(end),
          [name]: INPUTS[name](hot, time, id),
        })
      for (const time of ['29ms', '30ms']) expect(test(fault(time, 'a'))).toThrow('move the end')
      expect(test(fault('29ms', 'a', '70ms |'))).toThrow('but was')
      test(fault('29ms', 'a'), '11ms a 20ms -')()
      test(fault('29ms', 'c'))()
    },
  )

  it('a partition may heal just before the end', () => {
    test((hot) => ({ partitions$: network('28ms (a) h@29ms'), end: hot('30ms |') }))()
  })

  it('expectObservable fails if a crash after the end would change its diagram', () => {
    const late =
      (id: string, diagram: string, drawsEnd = false) =>
      () =>
        marbles(({ hot, expectObservable }) => {
          const servers = cluster(3, { crash$: hot(`40ms ${id}`) })
          const leader$ = servers.leader$('b').pipe(filter(Boolean))
          expectObservable(merge(leader$, NEVER)).toBe(diagram)
          if (drawsEnd) expectObservable(leader$).toBe('11ms a 18ms |')
          servers.connect(hot('30ms |'))
        })
    expect(late('a', '11ms a 60ms -')).toThrow('move the end')
    late('a', '11ms a')()
    late('c', '11ms a 60ms -')()
    late('c', '11ms a 60ms -', true)()
    expect(Reflect.get(TestScheduler, 'parseMarbles')).toBe(PARSER)
  })

  it('a test fails for an unknown server in a wrapped slowDisks', () => {
    const wrapped = (slow: string) => () => ({
      storage: (id: string) => slowDisks(`20ms ${slow}`, 5)(id),
    })
    expect(test(wrapped('C'))).toThrow('one of a, b, c')
    test(wrapped('c'))()
  })

  it.each(['partitions$', 'cuts$', 'storage'] as const)(
    'a test fails if it draws %s, but passes none',
    (name) => {
      const unused =
        (time: string, passesAnother = false) =>
        (hot: Hot) => {
          void INPUTS[name](hot, time, 'a')
          return passesAnother ? { [name]: INPUTS[name](hot, time, 'c') } : {}
        }
      expect(test(unused('20ms'))).toThrow(`given to the cluster as ${name}`)
      test(unused('20ms', true))()
      test(unused('90ms'))()
    },
  )

  it('a group restarts whichever server is down', () => {
    test((hot) => ({ crash$: hot('20ms c'), restart$: hot('30ms (abc)') }))()
  })

  it.each(['expectStream', 'expectObservable'])('%s fails without connect()', (name) => {
    const run = ({ expectObservable }: RunHelpers) => {
      const check = name === 'expectStream' ? expectStream : expectObservable
      check(cluster(3).leader$('a').pipe(filter(Boolean))).toBe('50ms -')
    }
    expect(() => marbles(run)).toThrow('call servers.connect(end$)')
  })

  it('a test fails for a marble before connect()', () => {
    const run = ({ hot }: RunHelpers) => {
      const servers = cluster(3, { crash$: hot('-a') })
      timer(5).subscribe(() => servers.connect(timer(5)))
    }
    expect(() => marbles(run)).toThrow('after connect(), which comes at 5 ms')
  })

  it('a cluster from before run() is refused in it', () => {
    const servers = cluster(3)
    expect(() => marbles(({ hot }) => servers.connect(hot('-|')))).toThrow('created inside')
    expect(() => marbles(() => expectLeader(servers).toBe('-'))).toThrow('created inside')
  })
})

it('raft() inside run() asks for its scheduler, and elects itself with it', () => {
  const options = { id: 'a', machine: { initial: 0, apply: () => [0, 0] as const } }
  expect(() => marbles(() => raft({ ...options, storage: memory() }).connect())).toThrow(
    'pass `scheduler: testScheduler`',
  )
  let leader: string | undefined
  marbles((_, scheduler) => {
    const node = raft({ storage: memory(), ...options, scheduler })
    node.leader$.pipe(filter(Boolean), take(1)).subscribe(({ id }) => (leader = id))
    const running = node.connect()
    timer(2_000).subscribe(() => running.unsubscribe())
  })
  expect(leader).toBe('a')
})
