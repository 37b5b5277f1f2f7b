import { merge } from 'rxjs'
import type { Firing, Job } from 'rxraft/coordination'
import { describe, expect, it, vi } from 'vitest'
import { Timetable } from '../../../extensions/coordination/client/timetable.ts'
import { createWorld, record } from './world.ts'

const EACH_SECOND = '* * * * * *'
const DAY = 86_400_000
const secondsOf = (firings: Firing[]) => firings.map(({ due }) => due.getTime() / 1000)

describe('a schedule', () => {
  it('emits each firing once in the cluster, also when the process that got them dies', async () => {
    const { a, b, c, crash, pass, settle } = createWorld({ strict: true })
    const { values } = record(merge(...[a, b, c].map((shop) => shop.schedule('x', EACH_SECOND))))
    pass(2550)
    crash('a')
    pass(2500)
    expect(secondsOf(values)).toEqual([1, 2, 3, 4, 5])
    expect(values.slice(1).every(({ fence }, i) => fence > values[i]!.fence)).toBe(true)
    expect((await settle(b.overview())).schedules).toEqual([
      { name: 'x', expression: EACH_SECOND, timeZone: 'UTC', last: 5000, next: 6000 },
    ])
  })

  describe.each([DAY, -DAY])('beside a wall clock that is %i ms off', (wrong) => {
    it.each([
      ['jumps for three seconds', 'b', 0, wrong, 0],
      ['jumps for three seconds on the leader', 'a', 0, wrong, 0],
      ['is wrong from the start, until it is corrected', 'b', wrong, wrong, 0],
      ['stays wrong', 'b', 0, wrong, wrong],
    ])('fires each time once if that clock %s', (_, id, ...errors) => {
      const { c, on, scheduler, servers, now, pass } = createWorld({ epoch: 2 * DAY })
      let error = errors[0]
      const jumping = {
        isVirtual: true,
        now: () => now() + error,
        schedule: scheduler.schedule.bind(scheduler),
      }
      const { values: notices } = record(servers.node(id).trace$)
      const first = record(on(id, { scheduler: jumping }).schedule('x', EACH_SECOND))
      pass(100)
      const second = record(c.schedule('x', EACH_SECOND))
      for (error of errors) pass(3000)
      second.stop()
      pass(3000)
      const seconds = secondsOf([...first.values, ...second.values]).map((it) => it - DAY / 500)
      expect(seconds.sort((x, y) => x - y)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])
      const codes = notices.flatMap((it) => ('code' in it ? [it.code] : []))
      expect(codes.filter((code) => /clock|schedule/.test(code))).toEqual(['clock-outvoted'])
    })
  })

  describe.each([1, 2])('with %i subscribers, and a clock that nobody outvotes', (subscribers) => {
    function setUp(firstError = 0) {
      const world = createWorld()
      const { a, on, scheduler, servers, now, pass } = world
      vi.spyOn(servers.node('b').tools, 'send').mockReturnValue()
      let error = firstError
      const jumping = {
        isVirtual: true,
        now: () => now() + error,
        schedule: scheduler.schedule.bind(scheduler),
      }
      const { values: notices } = record(servers.node('b').trace$)
      const shops = [on('b', { scheduler: jumping }), a].slice(0, subscribers)
      const { values } = record(merge(...shops.map((shop) => shop.schedule('x', EACH_SECOND))))
      return {
        ...world,
        passWith: (wrongBy: number, ms: number) => ((error = wrongBy), pass(ms)),
        seconds: () => secondsOf(values),
        warnings: () => notices.filter((it) => 'code' in it && it.code === 'schedule-ahead'),
      }
    }

    it.each([
      ['jumps', 0, [DAY]],
      ['jumps twice', 0, [DAY, 2 * DAY]],
      ['jumps, and comes back in steps', 0, [2 * DAY, DAY]],
      ['is ahead from the start', DAY, [DAY]],
    ])('goes on by itself after that clock %s', (_, firstError, errors) => {
      const { passWith, seconds, warnings } = setUp(firstError)
      passWith(firstError, 1100)
      for (const error of errors) passWith(error, 4000)
      passWith(0, 14_000 - 4000 * errors.length)
      expect(seconds().slice(-3)).toEqual([13, 14, 15])
      expect([new Set(seconds()).size, warnings()]).toEqual([seconds().length, []])
    })

    it('leaves out the times that have fired early', () => {
      const { passWith, seconds } = setUp()
      passWith(0, 1100)
      passWith(80_000, 2000)
      const early = seconds().filter((second) => second > 10)
      passWith(0, 85_000)
      expect(early).toContain(82)
      expect(
        seconds()
          .filter((second) => second > 10)
          .sort((x, y) => x - y),
      ).toEqual(Array.from({ length: 78 }, (_, i) => i + 11))
    })

    it('says when no time is left, and begins again after `unschedule`', async () => {
      const { a, passWith, settle, seconds, warnings } = setUp()
      passWith(0, 1100)
      for (const error of [25_000, 50_000, 75_000, 100_000]) passWith(error, 1000)
      passWith(0, 2000)
      const count = seconds().length
      passWith(0, 21_000)
      expect(seconds()).toHaveLength(count)
      expect(warnings()).toMatchObject([
        { message: expect.stringContaining('unschedule("x")') as string },
      ])
      await settle(a.unschedule('x'))
      passWith(0, 12_000)
      expect(seconds().slice(-3)).toEqual([38, 39, 40])
    })
  })

  it('does not repeat a firing whose subscriber died while it took it', () => {
    const { b, c, crash, pass } = createWorld()
    const first = record(b.schedule('x', EACH_SECOND))
    pass(601)
    crash('b')
    const second = record(c.schedule('x', EACH_SECOND))
    pass(1500)
    expect(secondsOf([...first.values, ...second.values])).toEqual([2])
  })

  it('runs a firing again if its process dies during `run`, and never two at a time', () => {
    const { a, b, crash, endless, pass } = createWorld()
    const { starts, work } = endless<Firing & Job<Date>>()
    for (const shop of [a, b]) record(shop.schedule('x', EACH_SECOND).run(work))
    pass(3000)
    crash('a')
    pass(500)
    expect(secondsOf(starts)).toEqual([1, 1])
  })

  it.each([
    ['skip', [6]],
    ['once', [5, 6]],
    ['all', [2, 3, 4, 5, 6]],
  ] as const)('with missed: %s, emits %s after four missed firings', (missed, expected) => {
    const { a, pass } = createWorld()
    const schedule = a.schedule('x', EACH_SECOND, { missed, missedAfter: 200 })
    const before = record(schedule)
    pass(1000)
    before.stop()
    pass(4000)
    const { values } = record(schedule)
    pass(1000)
    expect(secondsOf(values)).toEqual(expected)
  })

  it('has missed nothing after its expression changes, and can be forgotten', async () => {
    const { a, pass, settle } = createWorld()
    record(a.schedule('x', '0 0 1 1 *'))
    pass(3000)
    const { values } = record(a.schedule('x', EACH_SECOND, { missed: 'all' }))
    pass(1000)
    expect(secondsOf(values)).toEqual([4])
    expect([await settle(a.unschedule('x')), await settle(a.unschedule('x'))]).toEqual([
      true,
      false,
    ])
  })

  it('adds one repeated job for each firing', async () => {
    const { a, b, pass, settle } = createWorld()
    for (const shop of [a, b]) record(shop.queue('q').repeat('x', EACH_SECOND, 'digest'))
    pass(2000)
    expect(await settle(a.queue('q').jobs('waiting'))).toMatchObject([
      { value: 'digest' },
      { value: 'digest' },
    ])
  })

  it.each([
    [
      'a time that spring skips fires when the clock jumps',
      '30 2 * * *',
      '2027-03-27T12:00Z',
      ['03-28T01:00', '03-29T00:30'],
    ],
    [
      'a time that autumn repeats fires once',
      '30 2 * * *',
      '2026-10-24T12:00Z',
      ['10-25T00:30', '10-26T01:30'],
    ],
    [
      'an hourly schedule fires in both repeated hours',
      '30 * * * *',
      '2026-10-25T00:00Z',
      ['10-25T00:30', '10-25T01:30'],
    ],
    [
      'an hourly schedule keeps its pace in spring',
      '30 * * * *',
      '2027-03-28T00:00Z',
      ['03-28T00:30', '03-28T01:30'],
    ],
  ])('in Berlin, %s', (_, expression, from, expected) => {
    const timetable = new Timetable(expression, { timeZone: 'Europe/Berlin' })
    const first = timetable.next(Date.parse(from))!
    expect(
      [first, timetable.next(first)!].map((time) => new Date(time).toISOString().slice(5, 16)),
    ).toEqual(expected)
  })

  it.each([
    ['61 * * * *', {}, 'expression is "61 * * * *"'],
    ['0 0 30 2 *', {}, 'no day that exists'],
    ['daily', {}, 'a cron expression'],
    ['* * * * *', { timeZone: 'Berlin' }, 'an IANA time zone'],
  ])('refuses %s with %j at once', (expression, options, message) => {
    expect(() => new Timetable(expression, options)).toThrow(message)
  })
})
