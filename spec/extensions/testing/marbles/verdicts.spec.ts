// For every fault and every expectation: a true test passes, and a false one fails and says what to change.
import { concatWith, EMPTY, filter, identity, interval, last, map, NEVER, timer } from 'rxjs'
import type { Observable } from 'rxjs'
import type { RunHelpers } from 'rxjs/testing'
import { whileLeader } from 'rxraft/operators'
import { cluster, cuts, expectLeader, expectStream, network, slowDisks } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'
import { marbles } from '../../../operators/support.ts'

type Servers = ReturnType<typeof threeServers>
type Draw = (helpers: RunHelpers, time: string) => object
type Claim = (servers: Servers, diagram: string, helpers: RunHelpers) => void

const threeServers = (options: object = {}) => cluster(3, options)

const leaderOfC = (servers: Servers) => servers.leader$('c').pipe(filter(Boolean))

/** Each takes a diagram of the leader. */
const EXPECTATIONS = Object.entries<Claim>({
  'expectLeader of all': (servers, diagram) => expectLeader(servers).toBe(diagram),
  'expectLeader of one': (servers, diagram) => expectLeader(servers, 'c').toBe(diagram),
  expectStream: (servers, diagram) => expectStream(leaderOfC(servers)).toBe(diagram),
  'expectStream without an end': (servers, diagram) =>
    expectStream(leaderOfC(servers).pipe(concatWith(NEVER))).toBe(diagram),
  expectObservable: (servers, diagram, { expectObservable }) =>
    expectObservable(leaderOfC(servers).pipe(concatWith(NEVER))).toBe(diagram),
})

/** Marbles that ask for what already holds. */
const IDLE = Object.entries<Draw>({
  'a heal of a whole network': (_, time) => ({ partitions$: network(`${time} h`) }),
  'a heal without a cut': (_, time) => ({ cuts$: cuts(`${time} h`) }),
  'a heal of quick disks': (_, time) => ({ storage: slowDisks(`${time} h`, 5) }),
  'a restart of running servers': ({ hot }, time) => ({ restart$: hot(`${time} (abc)`) }),
  'a second crash': ({ hot }, time) => ({ crash$: hot(`15ms b ${time} b`) }),
  'a second restart': ({ hot }, time) => ({
    crash$: hot('14ms b'),
    restart$: hot(`15ms b ${time} b`),
  }),
  'the same partition again': (_, time) => ({ partitions$: network(`(b) ${time} (b)`) }),
})

/** Faults after which another server leads. */
const FAULTS = Object.entries<Draw>({
  'a crash': ({ hot }, time) => ({ crash$: hot(`${time} a`) }),
  'a piped crash': ({ hot }, time) => ({ crash$: hot(`${time} a`).pipe(map(identity)) }),
  'a partition': (_, time) => ({ partitions$: network(`${time} (a|bc)`) }),
  'a hot partition': ({ hot }, time) => ({ partitions$: hot(`${time} p`, { p: [['a']] }) }),
  'a cut from the leader': (_, time) => ({ cuts$: cuts(`${time} (a>bc)`) }),
  'a cut to the leader': (_, time) => ({ cuts$: cuts(`${time} (bc>a)`) }),
})

/** Faults after which the cluster elects its first leader. */
const REMEDIES = Object.entries<Draw>({
  'a restart': ({ hot }, time) => ({ crash$: hot('(bc)'), restart$: hot(`${time} (bc)`) }),
  'a healed partition': (_, time) => ({ partitions$: network(`h@0ms (a|b|c)@0ms ${time} h`) }),
  'a healed cut': (_, time) => ({ cuts$: cuts(`(abc>abc)@0ms ${time} h`) }),
})

const A_STAYS = '11ms a 100ms -'

describe('cluster', () => {
  describe.each(EXPECTATIONS)('with %s', (_, claim) => {
    const test = (draw: Draw, time: string, diagram: string, end: string) => () =>
      marbles((helpers) => {
        const servers = threeServers(draw(helpers, time))
        claim(servers, diagram, helpers)
        servers.connect(helpers.hot(`${end} |`))
      })

    it.each(IDLE)('%s is no slip', (_, draw) => test(draw, '20ms', '11ms a 30ms -', '45ms')())

    it.each(FAULTS)('a test fails if its end hides what %s does', (_, draw) => {
      expect(test(draw, '20ms', A_STAYS, '25ms')).toThrow('move the end')
      test(draw, '20ms', '11ms a 13ms -----', '25ms')()
    })

    it.each(REMEDIES)('a test fails if its end hides what %s does', (_, draw) => {
      expect(test(draw, '40ms', '100ms -', '41ms')).toThrow('move the end')
      test(draw, '40ms', '45ms -', '41ms')()
    })

    it('a test fails if its end hides the first election', () => {
      expect(test(() => ({}), '', '50ms -', '5ms')).toThrow('move the end')
    })

    it('a diagram may outlast the end if it would hold', () => {
      test(() => ({}), '', A_STAYS, '25ms')()
      test((_, time) => ({ partitions$: network(`${time} (b)`) }), '20ms', A_STAYS, '25ms')()
    })

    it.each(FAULTS.filter(([name]) => name === 'a partition'))(
      'a test fails if %s is given to no cluster',
      (_, draw) => {
        const forgotten: Draw = (helpers, time) => (draw(helpers, time), {})
        expect(test(forgotten, '20ms', '11ms a', '30ms')).toThrow('given to the cluster as')
        test(forgotten, '40ms', '11ms a', '30ms')()
      },
    )
  })

  const run =
    (draw: (helpers: RunHelpers) => object | void, check?: Claim, end = '60ms |') =>
    () =>
      marbles((helpers) => {
        const servers = threeServers(draw(helpers) ?? {})
        check?.(servers, '', helpers)
        servers.connect(helpers.hot(end))
      })

  it.each(IDLE)('%s after the end does not move the end', (_, draw) => {
    const check: Claim = (servers) =>
      expectStream(leaderOfC(servers).pipe(last())).toBe('60ms a 50ms -')
    run((helpers) => draw(helpers, '70ms'), check)()
  })

  it('a marble that asks for what already holds may come before connect()', () => {
    marbles(({ hot }) => {
      const servers = cluster(3, { restart$: hot('-a') })
      timer(5).subscribe(() => servers.connect(timer(5)))
    })
  })

  it.each<[string, (helpers: RunHelpers) => object | void]>([
    ['the id of a server', ({ hot }) => void hot('20ms a')],
    ['a group of ids', ({ hot }) => void hot('20ms (ab)')],
    ['the ids of the restarts', ({ hot }) => (hot('20ms a-b'), { restart$: hot('30ms a-b') })],
    ['the id of a crashed server', ({ hot }) => (hot('30ms a'), { crash$: hot('20ms a') })],
    ['the same ids twice', ({ hot }) => void [hot('20ms c--b--a'), hot('21ms c--b--a')]],
    ['lists of ids', ({ hot }) => void hot('20ms x-h', { x: [['a', 'b']], h: [] })],
    ['a crash after the end', ({ hot }) => ({ restart$: hot('20ms a'), crash$: hot('70ms a') })],
    ['other letters', ({ hot }) => void hot('20ms a-x')],
    ['letters with values', ({ hot }) => void hot('20ms a', { a: 1 })],
    ['the usual letters of RxJS', ({ hot }) => void [hot('--a--b--c'), hot('-a-b'), hot('a-a')]],
    ['no marble', ({ hot }) => void [hot('---'), hot('30ms |'), hot('-x', { x: [] })]],
    ['a restart of all, without a crash', ({ hot }) => void hot('20ms (abc)')],
    ['the crash that is not chosen', ({ hot }) => (hot('30ms b'), { crash$: hot('20ms c') })],
    ['a crash that is turned off', ({ hot }) => (hot('30ms b'), { crash$: undefined })],
    ['a cold()', ({ cold }) => void cold('20ms a')],
    [
      'a late subscriber',
      ({ hot }) =>
        void timer(70)
          .pipe(concatWith(hot('20ms a')))
          .subscribe(),
    ],
    [
      'an asserted lack of subscribers',
      ({ hot, expectSubscriptions }) => expectSubscriptions(hot('20ms a').subscriptions).toBe([]),
    ],
  ])('an unused diagram is no slip: %s', (_, draw) => run(draw)())

  it('one of two clusters may go without the fault of the other', () => {
    marbles(({ hot }) => {
      const [hit, spared] = [cluster(3, { crash$: hot('20ms a') }), cluster(3)]
      expectLeader(hit).toBe('11ms a 13ms')
      expectLeader(spared).toBe('11ms a 60ms -')
      hit.connect(hot('22ms |'))
      spared.connect(hot('80ms |'))
    })
  })

  describe('with an end in the middle of an election', () => {
    const cutOff = () => ({ partitions$: network('20ms (a|bc)') })
    const early = (check: Claim) => run(cutOff, check, '24ms |')
    const jobOf = (servers: Servers): Observable<string> =>
      servers.node('a').role$.pipe(whileLeader(() => interval(3).pipe(map(() => 'a'))))
    const WORK = '13ms a--a--a--a'
    const quiet: Claim = (servers) => expectStream(servers.failures$).toBe('1s -')

    it.each<[string, Claim]>([
      ['dashes that align', (servers) => expectStream(jobOf(servers)).toBe(`${WORK}--------`)],
      ['a drawn end', (servers) => expectStream(jobOf(servers)).toBe(`${WORK}-|`)],
      ['a last value', (servers) => expectStream(jobOf(servers).pipe(last())).toBe('24ms a 1s -')],
      ['a stream that goes on', () => expectStream(timer(50)).toBe('50ms x', { x: 0 })],
      ['a stream that has ended', () => expectStream(EMPTY).toBe('1s -')],
      ['a quiet year', (servers) => expectStream(servers.failures$).toBe('525600m -')],
      [
        'a short expectObservable',
        (servers, _, { expectObservable }) =>
          expectObservable(jobOf(servers).pipe(concatWith(NEVER))).toBe(WORK),
      ],
      [
        'drawn subscriptions',
        (servers, _, { cold, expectSubscriptions }) => {
          const work$ = cold('-')
          servers
            .node('a')
            .role$.pipe(whileLeader(() => work$))
            .subscribe()
          expectSubscriptions(work$.subscriptions).toBe('10ms ^ 13ms !')
        },
      ],
    ])('a true test passes with %s, also beside a long diagram', (_, check) => {
      early(check)()
      early((...given) => (check(...given), quiet(...given)))()
    })

    it('a diagram that is wrong before the end is printed up to the end', () => {
      const guess: Claim = (servers) => expectStream(jobOf(servers)).toBe('1s -')
      expect(early(guess)).toThrow("but was   '-------------a--a--a--a'")
    })

    it('a false diagram fails beside a short one, and shows what would happen', () => {
      const test = early((servers) => {
        expectStream(jobOf(servers)).toBe(WORK)
        expectStream(leaderOfC(servers)).toBe(A_STAYS)
      })
      expect(test).toThrow(/ends at 24 ms.* until 113 ms[^]*but was +'-+a-+b'/)
    })
  })

  it('a test fails if its end hides a command that slow disks have delayed', () => {
    const check: Claim = (servers) => {
      timer(21).subscribe(() => servers.node('a').submit('x', { applied() {}, failed() {} }))
      expectStream(servers.node('a').commits$).toBe('100ms -')
    }
    const slow = () => ({ storage: slowDisks('20ms (abc)', 5) })
    expect(run(slow, check, '25ms |')).toThrow('move the end')
  })
})
