// What users of other libraries for jobs expect.

import { throwError } from 'rxjs'
import { RetryLater } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { Timetable } from '../../../extensions/coordination/client/timetable.ts'
import { jobMetrics } from '../../../extensions/admin/coordination/metrics.ts'
import { createWorld, record } from './world.ts'

const HOUR = 3_600_000

describe('a job', () => {
  it('is refused in the name of runAt if that is too far away', async () => {
    const { a, settle } = createWorld()
    await expect(settle(a.queue('q').add(1, { runAt: new Date('9999-12-31') }))).rejects.toThrow(
      /^runAt is .*31 years/,
    )
  })

  it('is refused with an invalid date, which the error does not call null', async () => {
    const { a, settle } = createWorld()
    await expect(settle(a.queue('q').add(1, { runAt: new Date('soon') }))).rejects.toThrow(
      'runAt is Invalid Date: it should be a valid Date',
    )
  })

  it('counts downtime towards a delay, up to a day for each restart', async () => {
    const { a, on, crash, restart, pass, settle } = createWorld()
    await settle(a.queue('q').addAll([1, 3, 27].map((value) => ({ value, delay: value * HOUR }))))
    pass(50)
    for (const [hours, waiting] of [
      [2, 1],
      [100, 2],
    ] as const) {
      for (const id of 'abc') crash(id)
      pass(hours * HOUR)
      for (const id of 'abc') restart(id)
      for (const id of 'abc') on(id)
      pass(500)
      expect(await settle(on('a').queue('q').counts())).toMatchObject({ waiting })
    }
  })

  it('keeps the stack, the code and the causes of its error', async () => {
    const { a, settle } = createWorld()
    const refused = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' })
    const error = new TypeError('fetch failed', { cause: new AggregateError([refused]) })
    refused.cause = error
    record(a.queue('q').work(() => throwError(() => error)))
    await settle(a.queue('q').add(1, { attempts: 1 }))
    const failure = {
      name: 'TypeError',
      stack: error.stack!.slice(0, 2000),
      cause: { errors: [{ code: 'ECONNREFUSED' }] },
    }
    await expect(settle(a.queue('q').result(1))).rejects.toMatchObject({ cause: failure })
    expect(await settle(a.queue('q').get(1))).toMatchObject({ failure })
  })

  it('fails, and frees its worker, even if nothing of its error can be read', async () => {
    const { a, settle } = createWorld()
    const { proxy, revoke } = Proxy.revocable(new Error('draft'), {})
    revoke()
    const throwsOnRead = new Proxy([], { get: () => expect.unreachable() })
    const errors: Error[] = [proxy, Object.assign(new Error('many'), { errors: throwsOnRead })]
    const queue = a.queue<number>('q')
    record(
      queue.work(({ value }) => {
        throw errors[value]!
      }),
    )
    for (const value of errors.keys()) {
      const id = await settle(queue.add(value, { attempts: 1 }))
      await expect(settle(queue.result(id))).rejects.toMatchObject({ code: 'job-failed' })
    }
  })

  it('has a returned Buffer as its result, and addOnce tells whether it is new', async () => {
    const { a, settle } = createWorld()
    const queue = a.queue<number, Uint8Array>('q')
    record(queue.work(() => Buffer.from([1, 2])))
    for (const isNew of [true, false])
      expect(await settle(queue.addOnce(1, { once: 'x' }))).toEqual({ id: 1, isNew })
    expect([...(await settle(queue.result(1)))]).toEqual([1, 2])
  })

  it('runs again when its handler says, which shows in events, timestamps and totals', async () => {
    const { a, b, after, now, pass, settle } = createWorld()
    const events = record(b.queue('q').events$)
    pass(20)
    const [queue, addedAt] = [a.queue('q'), now()]
    await settle(queue.add(1))
    pass(100)
    expect(await settle(queue.counts())).toMatchObject({ oldestAddedAt: addedAt })
    const waitTime = now() - addedAt
    record(
      queue.work(({ attempt }) =>
        attempt === 1 ? throwError(() => new RetryLater(200)) : after(50),
      ),
    )
    pass(350)
    const job = (await settle(queue.get(1)))!
    expect(job.startedAt! - job.addedAt!).toBeGreaterThan(300)
    expect(job.finishedAt! - job.startedAt!).toBe(52)
    expect(events.values.map(({ state }) => state).join()).toBe(
      'waiting,running,delayed,waiting,running,done',
    )
    expect((await settle(queue.counts())).totals).toEqual({
      started: 1,
      waitTime,
      ended: 2,
      runTime: 54,
      errors: 1,
      losses: 0,
    })
  })

  it('with jitter does not retry in step with the others', async () => {
    const { a, now, pass, settle } = createWorld()
    await settle(a.queue('q').addAll([1, 2, 3, 4, 5].map((value) => ({ value, jitter: 1 }))))
    const retries = new Set<number>()
    record(
      a
        .queue('q')
        .work(
          ({ attempt }) =>
            attempt === 1
              ? throwError(() => new Error('no'))
              : void retries.add(Math.floor(now() / 50)),
          { concurrency: 5 },
        ),
    )
    pass(1100)
    expect(retries.size).toBe(5)
  })
})

describe('workers', () => {
  it('share single jobs and bursts, and do not wait for one that has gone', async () => {
    const { a, b, c, after, pass, settle } = createWorld()
    const workers = [a, b, c].map((shop) =>
      record(shop.queue('q').work(() => after(400), { concurrency: 50 })),
    )
    const add = async (...lengths: number[]) => {
      for (const length of lengths) {
        pass(50)
        await settle(a.queue('q').addAll(Array.from({ length }, () => ({ value: 0 }))))
      }
      pass(500)
      return workers.map(({ values }) => values.splice(0).length)
    }
    expect(await add(1, 1, 1, 1, 1, 1)).toEqual([2, 2, 2])
    expect(Math.max(...(await add(30)))).toBeLessThanOrEqual(30 / 2)
    for (const worker of workers.slice(1)) worker.stop()
    expect(await add(1, 1, 1)).toEqual([3, 0, 0])
  })

  it('let keys take turns', async () => {
    const { a, pass, settle } = createWorld()
    await settle(a.queue('q').addAll([...'AAAABB'].map((key) => ({ value: key, key }))))
    const { values } = record(a.queue('q').work(() => 0))
    pass(50)
    expect(values.map(({ value }) => value).join('')).toBe('ABABAA')
  })
})

describe('a schedule', () => {
  it('fires by the new expression during a deploy, and by the old one after a rollback', () => {
    const { a, b, pass } = createWorld({ isSlow: true })
    const old = record(a.schedule('x', '5/10 * * * * *'))
    pass(100)
    const changed = record(b.schedule('x', '2/10 * * * * *'))
    pass(21_000)
    changed.stop()
    pass(13_000)
    expect([changed, old].map(({ values }) => values.map(({ due }) => +due / 1000))).toEqual([
      [12, 22],
      [25, 35],
    ])
  })

  it.each([
    ['wait', [1, 2, 3, 4]],
    ['skip', [1, 4]],
    ['allow', [2, 3, 1, 4]],
  ] as const)('with overlap %s finishes the runs %s', (overlap, seconds) => {
    const { a, after, pass } = createWorld()
    const { values } = record(
      a.schedule('x', '* * * * * *').run(({ id }) => after(id === 1 ? 2500 : 1), { overlap }),
    )
    pass(4000)
    expect(values.map(({ value }) => +value / 1000)).toEqual(seconds)
  })

  it.each([
    ['0/5 * * * *', '01-01T00:05'],
    ['0 1/6 * * *', '01-01T01:00'],
    ['0 9 * * Monday-tuesday', '01-05T09:00'],
    ['0 9 1 February *', '02-01T09:00'],
    ['0 9 1-7 * 1', '01-01T09:00'],
    ['0 9 * * 1#1', '01-05T09:00'],
  ])('%s first fires at %s', (expression, time) => {
    expect(new Timetable(expression, {}).next(0)).toBe(Date.parse(`1970-${time}Z`))
  })
})

it('an unknown option fails its call, with the right name', async () => {
  const { a } = createWorld()
  const queue = a.queue('q')
  expect(() => a.schedule('x', '* * * * *', { timezone: 'UTC' } as object)).toThrow(
    'write timeZone',
  )
  expect(() => queue.work(() => 0, { attempts: 1 } as object)).toThrow('give attempts to add')
  await expect(queue.add('welcome', { to: 'ann' } as object)).rejects.toThrow('jobs have no name')
  await expect(queue.add(1, { jobId: 'x' } as object)).rejects.toThrow('write once')
  await expect(queue.add(1, { deduplication: { id: 'x' } } as object)).rejects.toThrow(
    'write once and onceUntil',
  )
  const limit = { per: 1, max: 1, duration: 1 }
  expect(() => queue.work(() => 0, { limit })).toThrow('write per')
})

it('every call with a signal as its only option finds unknown ones', async () => {
  const shop = createWorld().on('a', { strict: true })
  const [queue, shared, options] = [shop.queue('q'), shop.shared('x', 0), { timeout: 1 } as object]
  const calls = [
    ...(['result', 'get', 'retry', 'remove'] as const).map((call) => queue[call](1, options)),
    ...(['counts', 'retryAll', 'delete', 'pause', 'resume'] as const).map((call) =>
      queue[call](options),
    ),
    queue.removeAll('done', options),
    shared.get(options),
    shared.set(1, options),
    shared.update((count) => count + 1, options),
    shared.delete(options),
    shop.unschedule('x', options),
  ]
  await Promise.all(calls.map((call) => expect(call).rejects.toThrow('write signal')))
})

it('a new cluster has the latest rules at once, without a member that has never run', async () => {
  const { b, settle } = createWorld({ absent: 'c' })
  const id = await settle(b.queue('q').add(1))
  expect((await settle(b.queue('q').get(id)))!.addedAt).toBeDefined()
})

it('the first job gets the latest rules, though a worker has waited long for the new cluster', async () => {
  const { b, heal, pass, settle } = createWorld({ absent: 'abc', isSlow: true })
  const queue = b.queue('q')
  record(queue.work(() => 1))
  pass(6000)
  heal()
  expect((await settle(queue.get(await settle(queue.add(1)))))!.addedAt).toBeDefined()
})

it('add tells that once has swallowed a job, and keeps its order', async () => {
  const { b, settle } = createWorld()
  const [queue, known] = [b.queue('q'), [] as number[]]
  const options = { once: 'x', onDuplicate: (id: number) => known.push(id) }
  const added = [queue.add(0), queue.add(1, options), queue.add(2, options), queue.add(3)]
  expect([await settle(Promise.all(added)), known]).toEqual([[1, 2, 2, 3], [2]])
})

it('metrics name only the queues within a prefix, and add up the others', async () => {
  const { a, servers, settle } = createWorld()
  for (const name of ['mine', 'theirs', 'yours']) await settle(a.queue(name).add(1))
  const [jobs] = await jobMetrics(servers.node('a'), 'mi')
  expect(jobs!.samples.filter(({ value }) => value !== 0)).toEqual([
    { labels: { queue: 'mine', state: 'waiting' }, value: 1 },
    { labels: { queue: '', state: 'waiting' }, value: 2 },
  ])
})
