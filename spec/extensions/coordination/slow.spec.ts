import { AsyncLocalStorage } from 'node:async_hooks'
import { NEVER } from 'rxjs'
import { ClaimLost, coordinate, type Held, type Job } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld, record, SHORT_SESSION } from './world.ts'

describe('a silent process', () => {
  it('stops the work of its job and its lock before another process starts', async () => {
    const { a, b, endless, isolate, pass, settle } = createWorld({ isSlow: true })
    const [jobs, locks] = [endless<Job<unknown>>(), endless<Held>()]
    await settle(a.queue('q').add('x'))
    for (const shop of [b, a]) {
      record(shop.queue('q').work(jobs.work))
      record(shop.lock('x').hold(locks.work))
      pass(100)
    }
    const aborted = () =>
      [jobs, locks].map(({ starts }) => starts.map(({ signal }) => signal.aborted))
    isolate('b')
    pass(15_000)
    expect(aborted()).toEqual([[false], [false]])
    pass(12_000)
    expect(aborted()).toEqual([[true], [true]])
    pass(4000)
    expect(aborted()).toEqual([
      [true, false],
      [true, false],
    ])
  })

  it('keeps its job while the majority is down for a minute, if its session is longer', async () => {
    const { after, crash, restart, on, pass, settle } = createWorld({ isSlow: true })
    const c = on('c', { sessionTimeout: 120_000 })
    await settle(c.queue('q').add('x'))
    const worker = record(c.queue('q').work(({ attempt }) => after(70_000, attempt)))
    pass(100)
    for (const id of 'ab') crash(id)
    pass(60_000)
    for (const id of 'ab') restart(id)
    for (const id of 'ab')
      record(
        on(id)
          .queue('q')
          .work(() => 0),
      )
    pass(10_000)
    expect(worker.values).toMatchObject([{ state: 'done', result: 1 }])
  })

  it('gets no success from a lock that it has lost unnoticed', async () => {
    const { b, isolate, heal, flow, sleep } = createWorld({}, SHORT_SESSION)
    const held = record(b.lock('x').hold(() => sleep(700).then(() => 'paid')))
    await flow(50)
    isolate('b')
    await flow(800)
    heal()
    await flow(500)
    expect([held.values, held.error]).toEqual([[], expect.any(ClaimLost)])
  })
})

describe('evidence of death', () => {
  function contest(...options: Parameters<typeof createWorld>) {
    const world = createWorld(...options)
    const { starts, work } = world.endless<Held>()
    for (const shop of [world.b, world.c]) record(shop.lock('x').hold(work))
    world.pass(100)
    return { ...world, starts }
  }

  it('comes from the next incarnation if a partition hid the crash', () => {
    const { starts, isolate, heal, crash, restart, on, pass } = contest()
    isolate('b')
    crash('b')
    pass(1000)
    expect(starts).toHaveLength(1)
    restart('b')
    on('b')
    heal()
    pass(600)
    expect(starts).toHaveLength(2)
  })

  it('does not shorten a sessionTimeout that the program has given', () => {
    const { starts, crash, pass } = contest({}, { sessionTimeout: 2000 })
    crash('b')
    pass(1200)
    expect(starts).toHaveLength(1)
  })

  it('does no harm to a process that answers', () => {
    const { starts, servers, pass } = contest()
    const node = servers.node('a')
    const { values } = record(
      node.query(['coordination', { type: 'origins' }], { consistency: 'stale' }),
    )
    expect(values[0]).toHaveLength(2)
    for (const { process } of values[0] as { process: string }[])
      void node.apply(['coordination', { type: 'gone', process }])
    pass(1000)
    expect(starts.map(({ signal }) => signal.aborted)).toEqual([false])
  })
})

describe('aborted work that ignores its signal', () => {
  it.each(['timeout', 'remove', 'unsubscribe'])('keeps its key after a %s', async (cause) => {
    const { a, b, sleep, flow, settle } = createWorld()
    await settle(a.queue('q').addAll([1, 2].map((value) => ({ value, key: 'k', attempts: 1 }))))
    const first = record(
      b.queue('q').work(() => sleep(500), cause === 'timeout' ? { timeout: 50 } : {}),
    )
    await flow(30)
    const second = record(a.queue('q').work(() => 0))
    if (cause === 'remove') await settle(a.queue('q').remove(1))
    if (cause === 'unsubscribe') first.stop()
    await flow(400)
    expect([first.values, second.values]).toEqual([[], []])
    first.stop()
    await flow(200)
    expect(second.values.at(-1)).toMatchObject({ id: 2 })
  })

  it('keeps its slot and its job after the end of its session', async () => {
    const { b, isolate, heal, sleep, flow, settle } = createWorld({}, SHORT_SESSION)
    let [running, most] = [0, 0]
    await settle(b.queue('q').add(1))
    const handle = () => ((most = Math.max(most, ++running)), sleep(1500).then(() => running--))
    const worker = record(b.queue('q').work(handle, { concurrency: 2 }))
    await flow(30)
    isolate('b')
    await flow(600)
    heal()
    await flow(2500)
    expect([most, worker.values.map(({ state }) => state)]).toEqual([1, ['lost', 'done']])
  })

  it.each([
    [300, 9000],
    [9000, 300],
  ])('of %i ms keeps its lock, within a grace of %i ms', async (ms, grace) => {
    const { a, b, sleep, flow } = createWorld({}, { grace })
    const first = record(a.lock('x').hold(() => sleep(ms)))
    const second = record(b.lock('x').hold(() => 'mine'))
    await flow(20)
    first.stop()
    await flow(250)
    expect(second.values).toEqual([])
    await flow(100)
    expect(second.values).toEqual(['mine'])
  })
})

it.each([undefined, 2])(
  'a poison job with maxLosses %s fails, and its neighbours in all queues do not',
  async (maxLosses) => {
    const { a, servers, crash, restart, after, pass, settle } = createWorld({ isSlow: true })
    await settle(
      a.queue('q').addAll(['good', 'poison', 'good'].map((value) => ({ value, maxLosses }))),
    )
    await settle(a.queue('other').add('good', { maxLosses }))
    let deaths = 0
    const handle = ({ value }: Job<unknown>) => {
      if (value !== 'poison') return after(400)
      after(100).subscribe(() => (deaths++, crash('b')))
      after(600).subscribe(() => restart('b'))
      return NEVER
    }
    record(
      servers.watch('b', (node) => {
        const shop = coordinate(node)
        record(shop.queue('other').work(handle))
        return shop.queue('q').work(handle, { concurrency: 10 })
      }),
    )
    pass(15_000)
    expect(deaths).toBe(maxLosses ?? 3)
    expect((await settle(a.overview())).queues).toMatchObject([{ done: 1 }, { done: 2, failed: 1 }])
    await expect(settle(a.queue('q').result(2))).rejects.toThrow(`${deaths} workers died`)
  },
)

it('callbacks run in the AsyncLocalStorage context of their subscriber', () => {
  const { a, pass } = createWorld()
  const tenant = new AsyncLocalStorage<string>()
  const seen: boolean[] = []
  for (const name of 'xy') {
    const note = () => seen.push(tenant.getStore() === name)
    void a.queue(name).add(1)
    tenant.run(name, () => {
      a.lock(name).hold(note).subscribe(note)
      a.queue(name).work(note).subscribe(note)
      a.schedule(name, '* * * * * *').subscribe(note)
      a.shared(name, 0).value$.subscribe(note)
    })
  }
  pass(700)
  expect(seen).toEqual(Array(12).fill(true))
})

describe('draining', () => {
  it('gives back the jobs that outlast drainTimeout', async () => {
    const { a, after, pass, settle } = createWorld()
    await settle(a.queue('q').add(1))
    const worker = record(a.queue('q').work(() => NEVER, { until$: after(50), drainTimeout: 100 }))
    pass(170)
    expect(worker).toMatchObject({ isComplete: true, values: [{ state: 'lost' }] })
    expect(await settle(a.queue('q').counts())).toMatchObject({ waiting: 1 })
  })

  it('ends without a majority', async () => {
    const { a, after, isolate, pass, settle } = createWorld({}, { timeout: 1000 })
    await settle(a.queue('q').add(1))
    const worker = record(a.queue('q').work(() => after(100), { until$: after(50) }))
    pass(50)
    isolate('a')
    pass(1100)
    expect(worker.isComplete).toBe(true)
  })
})
