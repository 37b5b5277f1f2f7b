import { latency } from 'rxraft/transport/memory'
import { combine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { createWorld, record } from './world.ts'

const [HOUR, DAY] = [3_600_000, 86_400_000]
const STRICT = { missed: 'skip', missedAfter: 100 } as const
const namesOf = (length: number) => Array.from({ length }, (_, i) => String(i))

describe("with missed: 'skip', it is no outage", () => {
  it('that the servers take long for the other schedules', async () => {
    const servers: VirtualCluster<unknown, unknown, unknown, unknown, unknown> = new VirtualCluster(
      { link: () => latency(40, servers.clock) },
    )
    onTestFinished(servers.stop)
    const options = { members: [...'ab'], machine: combine(coordination) as never }
    const [queue] = [...'ab'].map((id, i) =>
      coordinate(servers.restart(id, { ...options, random: () => i / 2 })).queue('q'),
    )
    for (const name of namesOf(800)) void queue!.setSchedule(name, { every: 8000 }, 1, STRICT)
    servers.pass(10_000)
    expect(await servers.settle(queue!.counts())).toMatchObject({ waiting: 800 })
  })

  it.each([
    ['that jobs wait behind others', 1000, {}, 0],
    ['that jobs wait for the limit of their worker', 0, { limit: { per: 1000, max: 1 } }, 0],
    ["that the worker's clock is ahead", 0, {}, HOUR],
  ])('%s', (_, length, options, error) => {
    const { a, on, scheduler, now, after, pass } = createWorld({ isSlow: true })
    const own = {
      isVirtual: true,
      now: () => now() + error,
      schedule: scheduler.schedule.bind(scheduler),
    }
    for (const name of namesOf(15))
      void a.queue('q').setSchedule(name, { every: 20_000 }, 1, STRICT)
    pass(100)
    const { values } = record(
      on('b', { scheduler: own })
        .queue('q')
        .work(() => after(length), options),
    )
    pass(56_000)
    expect(values).toHaveLength(30)
  })
})

describe('a firing', () => {
  it('takes the place of one that waits behind other jobs, and the counts say why each was dropped', async () => {
    const { a, after, settle, scheduler } = createWorld()
    const queue = a.queue<number>('q')
    const { values } = record(queue.work(({ value, due }) => after(value, due && +due)))
    await settle(Promise.all([queue.add(3000), queue.setSchedule('x', { every: 1000 }, 1000)]))
    scheduler.runUntil(1500)
    await settle(queue.add(0))
    scheduler.runUntil(4900)
    expect(values.map(({ result }) => result)).toEqual([undefined, 3000, undefined])
    const dropped = { missed: 0, overlapped: 1, replaced: 2 }
    expect(await settle(Promise.all([queue.counts(), queue.getSchedule('x')]))).toMatchObject([
      { dropped },
      { dropped },
    ])
  })

  it('that runSchedule has asked for is never missed', async () => {
    const { a, settle, pass } = createWorld()
    const queue = a.queue('q')
    await settle(queue.setSchedule('x', { every: DAY }, 1, STRICT))
    const id = await settle(queue.runSchedule('x'))
    pass(1000)
    record(queue.work(() => 'ran'))
    expect(await settle(queue.result(id!))).toBe('ran')
  })

  it.each(['skip', 'once'] as const)(
    'leaves no pile of jobs without a worker, with missed: %s',
    async (missed) => {
      const { a, settle, pass } = createWorld()
      await settle(
        a.queue('q').setSchedule('x', { every: 100 }, 1, { ...STRICT, missed, overlap: 'wait' }),
      )
      pass(3000)
      expect((await settle(a.queue('q').counts())).waiting).toBeLessThanOrEqual(3)
    },
  )

  it('follows missed although a job was running when all servers crashed', () => {
    const { a, on, endless, pass, crash, restart } = createWorld({ epoch: DAY - 1000 })
    void a.queue('q').setSchedule('begun', { every: DAY }, 1)
    void a.queue('q').setSchedule('waiting', { every: DAY }, 1, { missed: 'skip' })
    record(a.queue('q').work(endless().work))
    pass(1000)
    for (const id of 'abc') crash(id)
    pass(2.5 * DAY)
    for (const id of 'abc') restart(id)
    const { values } = record(
      on('a')
        .queue('q')
        .work(({ schedule, due }) => `${schedule} ${+due! / DAY}`),
    )
    pass(5000)
    expect(values.map(({ result }) => result)).toEqual(['begun 1', 'begun 3'])
  })
})

it('an interval with immediately fires at once, counts from then, and keeps its times when it is set again', async () => {
  const { b, settle, pass, now } = createWorld()
  const [queue, start] = [b.queue<number, number>('q'), now()]
  const { values } = record(queue.work(({ due }) => +due!))
  for (const ms of [1300, 1000]) {
    await settle(queue.setSchedule('x', { every: 1000, immediately: true }, 1, STRICT))
    pass(ms)
  }
  const first = values[0]!.result!
  expect(first - start).toBeLessThan(20)
  expect(values.map(({ result }) => result! - first)).toEqual([0, 1000, 2000])
})
