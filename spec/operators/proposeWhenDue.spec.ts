import { BehaviorSubject, map, NEVER, of, startWith, timer, type Observable } from 'rxjs'
import { defineMachine, type NodeOf } from 'rxraft'
import { proposeWhenDue } from 'rxraft/operators'
import { expectStream, network, cluster } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'
import { bank, collect } from '../node/streams/support.ts'
import { marbles } from './support.ts'

const machine = defineMachine({
  initial: [25, 55],
  clock: true,
  commands: { sweep: (times, _: object, { now }) => [times.filter((time) => time > now), 'x'] },
})

const sweeps = (node: NodeOf<typeof machine>) =>
  node.select((times) => times[0]).pipe(proposeWhenDue(node, { type: 'sweep' }))

describe('proposeWhenDue in a marble test', () => {
  it.each([
    { event: 'no fault', a: '27ms x 29ms x 22ms |', b: '80ms |' },
    { event: 'an election', cut: '30ms (a|bc)', a: '27ms x 52ms |', b: '57ms x 22ms |' },
    {
      event: 'a cut during its command',
      cut: '25ms (a|bc)',
      a: '80ms |',
      b: '39ms x 17ms x 22ms |',
    },
    { event: 'a stop', stopAt: 30, a: '27ms x 6ms |', b: '57ms x 22ms |' },
    { event: 'a stop during its command', stopAt: 26, a: '35ms |', b: '57ms x 22ms |' },
  ])('proposes only on the leader, with $event', ({ cut, stopAt, a, b }) => {
    marbles(() => {
      const servers = cluster(3, { machine, ...(cut && { partitions$: network(cut) }) })
      if (stopAt) timer(stopAt).subscribe(() => void servers.node('a').stop())
      expectStream(sweeps(servers.node('a'))).toBe(a)
      expectStream(sweeps(servers.node('b'))).toBe(b)
      servers.connect(timer(80))
    })
  })

  const batches = defineMachine({
    initial: 5,
    commands: { sweep: (left) => [left - 1, 'x'] },
  })

  it('does not slow down while each batch changes the state', () => {
    const diagram = '27ms x 11ms x 11ms x 11ms x 11ms x 124ms |'
    marbles(() => {
      const servers = cluster(3, { machine: batches })
      const node = servers.node('a')
      const due$ = node.select((left) => (left > 0 ? 25 : undefined))
      expectStream(due$.pipe(proposeWhenDue(node, { type: 'sweep' }))).toBe(diagram)
      servers.connect(timer(200))
    })
  })
})

describe('proposeWhenDue', () => {
  /** Notes the milliseconds from now until each command. */
  function start(time$: Observable<number | undefined>, command = 1) {
    const wall = { offset: -500 }
    const world = bank({ ids: ['a'], now: (): number => world.clock.now() + wall.offset })
    const times = collect(world.a.commits$, () => world.clock.now() - 500)
    const results = collect(time$.pipe(proposeWhenDue(world.a, command)))
    const warnings = () => world.notices.filter(({ code }) => code === 'due-work-failed')
    return { ...world, wall, times, results, warnings }
  }
  const always = (time: number) => NEVER.pipe(startWith(time))
  const SLOWER = [0, 10, 30, 70, 150, 310, 630, 1270, 2270, 3270]

  it('slows down while nothing changes, and a new time ends that pause', () => {
    const time$ = new BehaviorSubject(0)
    const { times, pass } = start(time$, 0)
    pass(3500)
    time$.next(1)
    pass(5)
    expect(times).toEqual([...SLOWER, 3500])
  })

  it('pauses even if each command makes another time due', () => {
    const time$ = new BehaviorSubject(0)
    const { a, times, pass } = start(time$)
    a.commits$.pipe(map(({ index }) => -index)).subscribe(time$)
    pass(35)
    expect(times).toEqual([0, 10, 20, 30])
  })

  it('refuses a client', () => {
    expect(() => proposeWhenDue({ connection$: NEVER } as never, 1)).toThrow('runs on the leader')
  })

  it.each([
    ['goes on', always(0)],
    ['has ended', of(0)],
  ])('repeats a command that fails, and warns, if the source %s', (_, time$) => {
    const { times, results, warnings, pass } = start(time$, -1)
    pass(3500)
    expect([times, results]).toEqual([SLOWER, []])
    expect(warnings()[0]!.message).toMatch(/with Error in .*support.ts/)
  })

  it.each([
    { way: 'forward by a month', time: 3e9, by: 3e9, at: 1000 },
    { way: 'back', time: 300, by: -2000, at: 2300 },
  ])('follows a clock that is set $way', ({ time, by, at }) => {
    const { wall, times, pass } = start(always(time))
    pass(100)
    wall.offset += by
    pass(at - 95)
    expect(times).toEqual([at])
  })

  it.each([NaN, '5', new Date(0)])('warns of the time %j, and takes the next one', (time) => {
    const time$ = new BehaviorSubject(time as number)
    const { times, warnings, pass } = start(time$)
    time$.next(20)
    pass(25)
    expect([times, warnings().length]).toEqual([[20], 1])
  })

  it.each([0, 20, undefined])(
    'does not repeat the last time %s of a source that has ended',
    (time) => {
      const { times, pass } = start(of(time))
      pass(100)
      expect(times).toEqual(time === undefined ? [] : [time])
    },
  )
})
