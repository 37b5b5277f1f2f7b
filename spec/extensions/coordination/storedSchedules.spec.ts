import { BehaviorSubject, filter, type SchedulerLike } from 'rxjs'
import { combine } from 'rxraft'
import { coordinate, coordination, type Queue, type When } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { createWorld, record } from './world.ts'

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000]
const EACH_SECOND = { every: 1000 }
const ALLOW = { overlap: 'allow' } as const

const secondsIn = async (queue: Queue<unknown>) =>
  (await queue.jobs('waiting', { limit: 1000 })).map(({ due }) => due! / 1000)

function setUp(options?: Parameters<typeof createWorld>[0]) {
  const world = createWorld(options)
  const { settle, on, pass, now, crash, restart } = world
  const until = (time: number) => pass(time - now())
  return {
    ...world,
    until,
    queue: world.b.queue('q'),
    seconds: () => settle(secondsIn(on('c').queue('q'))),
    stopUntil(time: number, coordinating = 'abc') {
      for (const id of 'abc') crash(id)
      until(time)
      for (const id of 'abc') restart(id)
      for (const id of coordinating) on(id)
    },
  }
}

describe('a stored schedule', () => {
  it.each<When>([EACH_SECOND, '* * * * * *'])(
    'adds one job for each time, without the leader that has set it: %j',
    async (when) => {
      const { a, queue, settle, until, crash } = setUp({ strict: true })
      await settle(a.queue('q').setSchedule('x', when, 'ann', { attempts: 1 }))
      const { values } = record(
        queue.work(({ due, value, isLastAttempt }) => ({ due, value, isLastAttempt })),
      )
      until(2001)
      crash('a')
      until(4500)
      expect(values.map(({ result }) => result)).toEqual(
        [1000, 2000, 3000, 4000].map((ms) => ({
          due: new Date(ms),
          value: 'ann',
          isLastAttempt: true,
        })),
      )
      expect(await settle(queue.getSchedule('x'))).toMatchObject({
        when,
        timeZone: 'UTC',
        value: 'ann',
        last: 4000,
        next: 5000,
      })
    },
  )

  it.each([
    ['once', ALLOW, [30, 40]],
    ['skip', ALLOW, [40]],
    ['all', {}, [10, 20, 30, 40]],
  ] as const)(
    'follows missed: %s after a restart from snapshots, although each start sets it again',
    async (missed, more, expected) => {
      const { on, settle, stopUntil, until, seconds } = setUp({
        snapshotEntries: 1,
        snapshotTailBytes: 0,
      })
      const set = () =>
        settle(
          on('b')
            .queue('q')
            .setSchedule('x', { every: 10_000 }, 1, { missed, missedAfter: 2000, ...more }),
        )
      await set()
      until(1000)
      stopUntil(35_000, '')
      await set()
      until(41_000)
      expect(await seconds()).toEqual(expected)
    },
  )

  it.each(['abc', 'c'])(
    'fires from a snapshot, without any call, if the servers %s coordinate',
    async (ids) => {
      const { queue, settle, stopUntil, until, seconds } = setUp({
        snapshotEntries: 1,
        snapshotTailBytes: 0,
      })
      await settle(queue.setSchedule('x', EACH_SECOND, 1, ALLOW))
      until(900)
      stopUntil(1000, ids)
      until(3900)
      expect(await seconds()).toEqual([1, 2, 3])
    },
  )

  it('has missed nothing under a new timing, and gives later jobs its new value', async () => {
    const { queue, settle, until } = setUp()
    await settle(queue.setSchedule('x', { every: HOUR }, 'first', { missed: 'all' }))
    for (const [time, value] of [
      [2500, 'second'],
      [3500, 'third'],
    ] as const) {
      until(time)
      await settle(queue.setSchedule('x', EACH_SECOND, value, { missed: 'all' }))
    }
    until(4500)
    expect(await settle(queue.jobs('waiting'))).toMatchObject([
      { schedule: 'x', due: 3000, value: 'second' },
      { due: 4000, value: 'third' },
    ])
  })

  it.each([
    ['deleteSchedule', (queue) => queue.deleteSchedule('x'), [1, 2]],
    [
      'deleteSchedule with removeJobs',
      (queue) => queue.deleteSchedule('x', { removeJobs: true }),
      [],
    ],
    ['removeAll', (queue) => queue.removeAll('waiting'), [3]],
    ['delete', (queue) => queue.delete(), []],
  ] satisfies [string, (queue: Queue<unknown>) => unknown, number[]][])(
    'has these jobs after %s',
    async (_, act, expected) => {
      const { queue, settle, until, seconds } = setUp()
      await settle(queue.setSchedule('x', EACH_SECOND, 1, ALLOW))
      until(2500)
      expect(await settle<unknown>(act(queue))).toBeTruthy()
      until(3500)
      expect(await seconds()).toEqual(expected)
    },
  )

  it.each([
    ['skip', 3, 0],
    ['wait', 3, 4],
    ['allow', 7, 0],
  ] as const)('with overlap %s looks only at its own jobs', async (overlap, running, waiting) => {
    const { queue, settle, until, endless } = setUp()
    record(queue.work(endless().work, { concurrency: 99 }))
    await settle(queue.add(0))
    for (const name of 'xy') await settle(queue.setSchedule(name, EACH_SECOND, 1, { overlap }))
    until(3500)
    expect(await settle(queue.counts())).toMatchObject({ running, waiting, schedules: 2 })
  })

  it.each([
    ['2027-03-27T12:00Z', ['2027-03-28T01:00', '2027-03-29T00:30']],
    ['2027-10-30T12:00Z', ['2027-10-31T00:30', '2027-11-01T01:30']],
  ])('fires once a day around daylight saving time: %s', async (start, expected) => {
    const { queue, settle, stopUntil, pass, now, seconds } = setUp({ epoch: Date.parse(start) })
    await settle(
      queue.setSchedule('x', '30 2 * * *', 1, { timeZone: 'Europe/Berlin', missed: 'all' }),
    )
    stopUntil(now() + 2 * DAY)
    pass(1000)
    expect(await seconds()).toEqual(expected.map((time) => Date.parse(`${time}Z`) / 1000))
  })

  it.each(['once', 'skip'] as const)(
    'runs only the latest of the times of an outage, with missed: %s',
    async (missed) => {
      const { queue, on, settle, stopUntil, until } = setUp()
      await settle(queue.setSchedule('x', EACH_SECOND, 1, { missed }))
      stopUntil(14_000)
      const { values } = record(
        on('a')
          .queue('q')
          .work(({ schedule, due }) => `${schedule} ${+due!}`),
      )
      until(15_500)
      expect(values.map(({ result }) => result)).toEqual(['x 14000', 'x 15000'])
    },
  )

  it.each<[string, (queue: Queue<unknown>) => Promise<unknown>]>([
    ['another overlap', (queue) => queue.setSchedule('x', EACH_SECOND, 1, { overlap: 'wait' })],
    ['a removal of its job', (queue) => queue.remove(1)],
    [
      'a deletion and a new start',
      (queue) => queue.deleteSchedule('x').then(() => queue.setSchedule('x', EACH_SECOND, 1)),
    ],
  ])('runs one handler at a time after %s', async (_, change) => {
    const { queue, settle, until, sleep } = setUp()
    const handle = vi.fn(() => sleep(HOUR))
    record(queue.work(handle, { concurrency: 9 }))
    await settle(queue.setSchedule('x', EACH_SECOND, 1))
    until(1500)
    await settle(change(queue))
    until(3500)
    expect(handle).toHaveBeenCalledTimes(1)
  })

  it('gives each of two runs in one millisecond its own due time', async () => {
    const { queue, settle, seconds } = setUp()
    await settle(queue.setSchedule('x', { every: HOUR }, 1, ALLOW))
    await settle(Promise.all([queue.runSchedule('x'), queue.runSchedule('x')]))
    expect(new Set(await seconds()).size).toBe(2)
  })

  it('runs on request, without moving its times', async () => {
    const { queue, settle } = setUp()
    await settle(queue.setSchedule('x', { every: HOUR }, 1))
    expect(await settle(Promise.all([...'xxy'].map((name) => queue.runSchedule(name))))).toEqual([
      1,
      1,
      undefined,
    ])
    expect(await settle(queue.getSchedule('x'))).toMatchObject({ next: HOUR })
  })

  it('keeps the order of its first calls, which wait for the rules', async () => {
    const { queue, settle, pass } = setUp()
    const set = queue.setSchedule('x', EACH_SECOND, 1)
    pass(3)
    expect(await settle(Promise.all([set, queue.deleteSchedule('x')]))).toEqual([undefined, true])
  })

  it('writes nothing while idle, and one command for 256 firings', async () => {
    const { queue, servers, settle, until } = setUp()
    const names = Array.from({ length: 1100 }, (_, i) => String(i)).sort()
    await settle(Promise.all(names.map((name) => queue.setSchedule(name, { every: 20_000 }, 1))))
    const page = await settle(queue.schedules({ after: names[4], limit: 3 }))
    expect(page.map(({ name }) => name)).toEqual(names.slice(5, 8))
    const { values } = record(servers.node('a').commits$)
    until(19_999)
    expect(values).toHaveLength(0)
    until(22_000)
    expect(values).toHaveLength(5)
    expect([await settle(queue.delete()), await settle(queue.schedules())]).toEqual([1100, []])
  })

  it('is not blocked by schedules whose zone the servers lack', async () => {
    const { queue, servers, settle, until, seconds } = setUp()
    await settle(queue.setSchedule('x', EACH_SECOND, 1, ALLOW))
    const timing = {
      when: '* * * * *',
      timeZone: 'Mars/Base',
      missed: 'once',
      missedAfter: 100,
      ...ALLOW,
    } as const
    const fields = {
      type: 'setSchedule',
      name: 'q',
      timing,
      job: { value: new Uint8Array() },
      after: 0,
      next: 0,
    } as const
    await settle(
      Promise.all(
        Array.from({ length: 300 }, (_, i) =>
          servers.node('a').apply(['coordination', { ...fields, schedule: String(i) }]),
        ),
      ),
    )
    until(2500)
    expect(await seconds()).toEqual([1, 2])
    expect(await settle(queue.getSchedule('0'))).toMatchObject({ next: undefined })
  })

  it('begins at the time of the servers, whatever the clock of its caller shows', async () => {
    const { on, scheduler, now, settle, pass, seconds } = setUp({ epoch: DAY })
    const behind = {
      isVirtual: true,
      now: () => now() - HOUR,
      schedule: scheduler.schedule.bind(scheduler),
    }
    await settle(on('b', { scheduler: behind }).queue('q').setSchedule('x', EACH_SECOND, 1, ALLOW))
    pass(1000)
    expect(await seconds()).toEqual([DAY / 1000 + 1])
  })
})

describe('a stored schedule on servers with their own wall clocks', () => {
  const START = 1000 * DAY

  async function start(ids: string, options: object = ALLOW) {
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
    const { clock, settle, pass } = servers
    const full$ = new BehaviorSubject(false)
    let [error, reader] = [0, '']
    const spy = vi
      .spyOn(Date, 'now')
      .mockImplementation(() => START + clock.now() + (reader === 'a' ? error : 0))
    onTestFinished(() => (servers.stop(), spy.mockRestore()))
    for (const [i, id] of [...ids].entries()) {
      // The server that reads the wall clock is the last that has used its scheduler.
      const scheduler: SchedulerLike = {
        now: () => ((reader = id), clock.now()),
        schedule: (work, delay, state) =>
          clock.schedule(
            function (given) {
              reader = id
              work.call(this, given as never)
            },
            delay,
            state,
          ),
      }
      const machine = combine(coordination) as never
      coordinate(
        servers.restart(id, { members: [...ids], machine, scheduler, full$, random: () => i / 3 }),
      )
    }
    const notices = record(servers.node('a').trace$.pipe(filter((it) => it.type === 'notice')))
    const queue = coordinate(servers.node('a')).queue('q')
    await settle(queue.setSchedule('x', EACH_SECOND, 1, options))
    pass(1500 - clock.now())
    return {
      ...{ queue, settle, full$ },
      passWith: (wrongBy: number, ms: number) => ((error = wrongBy), pass(ms)),
      seconds: async () => (await settle(secondsIn(queue))).map((it) => it - START / 1000),
      codes: () => notices.values.map(({ code }) => code).filter((it) => /clock|schedule/.test(it)),
    }
  }

  it.each([DAY, -DAY])("follows the majority if the leader's clock is %i ms off", async (error) => {
    const { passWith, seconds, codes } = await start('abc')
    passWith(error, 3000)
    passWith(0, 2000)
    expect([await seconds(), codes()]).toEqual([[1, 2, 3, 4, 5, 6], ['clock-outvoted']])
  })

  it.each([[[DAY]], [[DAY, 2 * DAY]], [[2 * DAY, DAY]], [[-DAY]]])(
    'goes on after a lone clock was off by %j',
    async (errors) => {
      const { passWith, seconds, codes } = await start('a')
      for (const error of errors) passWith(error, 3000)
      passWith(0, 10_000 - 3000 * errors.length)
      const fired = await seconds()
      expect([fired.slice(-3), new Set(fired).size, codes()]).toEqual([
        [9, 10, 11],
        fired.length,
        [],
      ])
    },
  )

  it('has not missed the time by which a clock was behind', async () => {
    const { passWith, seconds } = await start('a', { missed: 'all' })
    passWith(-5 * MINUTE, 2000)
    passWith(0, 1000)
    expect(await seconds()).toEqual([1, -297, 2, 3, 4])
  })

  it('repeats no time that has fired early, says so, and begins again once it is deleted and set', async () => {
    const { passWith, seconds, codes, queue, settle } = await start('a', { missed: 'all' })
    passWith(2 * MINUTE, 1000)
    passWith(0, 3000)
    expect([(await seconds()).length, codes()]).toEqual([122, ['schedule-ahead']])
    await settle(queue.deleteSchedule('x', { removeJobs: true }))
    await settle(queue.setSchedule('x', EACH_SECOND, 1))
    passWith(0, 1000)
    expect(await seconds()).toEqual([6])
  })

  it('piles up no jobs on a full server, and catches up afterwards', async () => {
    const { passWith, seconds, full$ } = await start('a')
    full$.next(true)
    passWith(0, 2000)
    expect(await seconds()).toEqual([1])
    full$.next(false)
    passWith(0, 4000)
    expect(await seconds()).toEqual([1, 2, 3, 4, 5, 6, 7])
  })
})
