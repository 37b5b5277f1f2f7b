import { concatMap, defer, NEVER, repeat, Subject } from 'rxjs'
import type { Held, Job } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

const REFUSED = { code: 'stopped', outcome: 'none' }

describe('a node that stops', () => {
  it('finishes its running job, serves its calls, and takes no other', async () => {
    const { a, b, servers, sleep, pass, settle } = createWorld()
    await settle(a.queue('q').addAll([{ value: 1 }, { value: 2 }]))
    const handle = async ({ value }: Job<unknown>) => {
      await sleep(300)
      await b.shared<unknown>('last', 0).set(value)
    }
    const worker = record(b.queue('q').work(handle))
    pass(100)
    await settle(servers.node('b').stop())
    expect(worker).toMatchObject({ values: [{ value: 1, state: 'done' }], isComplete: true })
    const next = record(a.queue('q').work(({ attempt }) => attempt))
    pass(100)
    expect(next.values).toMatchObject([{ value: 2, result: 1 }])
    expect(await settle(a.shared('last', 0).get())).toBe(1)
  })

  it.each([
    [{}, {}, 2250],
    [{ timeout: 400 }, {}, 180],
    [{ timeout: 16_000 }, {}, 10_000],
    [{}, { drainTimeout: 0 }, 0],
  ])('with %j and %j gives an endless job back after %i ms', async (stop, work, ms) => {
    const { a, b, servers, endless, now, pass, settle } = createWorld({ isSlow: true })
    const [own, next] = [endless<Job<unknown>>(), endless<Job<unknown>>()]
    await settle(a.queue('q').add('x'))
    const worker = record(b.queue('q').work(own.work, work))
    pass(100)
    record(a.queue('q').work(next.work))
    const begun = now()
    void servers.node('b').stop(stop)
    pass(ms + 20)
    expect(own.starts).toMatchObject([{ abortedAt: begun + ms }])
    expect(next.starts).toHaveLength(1)
    expect(worker.isComplete).toBe(true)
  })

  it('ends in time although a job ignores its signal', async () => {
    const { a, b, servers, pass, settle } = createWorld()
    await settle(a.queue('q').add('x'))
    const worker = record(b.queue('q').work(() => new Promise(() => undefined)))
    pass(100)
    void servers.node('b').stop({ timeout: 400 })
    pass(400)
    expect(worker.isComplete).toBe(true)
  })

  it('gives back a job that ignores its signal, which counts as no death', async () => {
    const { a, b, servers, pass, settle } = createWorld()
    await settle(a.queue('q').add('x'))
    record(b.queue('q').work(() => new Promise(() => undefined)))
    pass(100)
    await settle(servers.node('b').stop({ timeout: 1000 }))
    pass(5000)
    expect(await settle(a.queue('q').counts())).toMatchObject({ waiting: 1, totals: { losses: 0 } })
  })

  it('finishes the adds from before the stop, and waits for no later ones', async () => {
    const { a, b, servers, now, settle } = createWorld()
    const queue = b.queue('q')
    await settle(queue.add(0))
    const added = Promise.all(Array.from({ length: 3000 }, (_, i) => queue.add(i)))
    const addOn = (): Promise<unknown> => b.queue('later').add(0).then(addOn)
    const refused = addOn().catch((error: unknown) => error)
    const begun = now()
    await settle(servers.node('b').stop())
    expect(now() - begun).toBeLessThan(200)
    expect(await added).toHaveLength(3000)
    expect(await settle(refused)).toMatchObject({ code: 'stopped' })
    expect(await settle(a.queue('q').counts())).toMatchObject({ waiting: 3001 })
  })

  it('takes as long with idle workers, schedules and waiters as without, and refuses calls at once', () => {
    const durations = [false, true].map((isUsed) => {
      const { a, b, servers, now, pass } = createWorld()
      const node = servers.node('a')
      record(b.lock('x').hold(() => NEVER))
      record(b.leader('x').run(() => NEVER))
      pass(100)
      const ends: number[] = []
      const onEnd = () => void ends.push(now() - begun)
      const streams = [
        a.queue('q').work(() => 1),
        a.schedule('s', '0 0 1 1 *').run(() => 1),
        a.lock('x').hold(() => 1),
        a.leader('x').run(() => 1),
      ]
      for (const stream of isUsed ? streams : [node.leader$])
        defer(() => stream).subscribe({ complete: onEnd, error: onEnd })
      pass(100)
      const begun = now()
      void node.stop()
      expect(record(node.readIndex()).error).toMatchObject(REFUSED)
      pass(100)
      return [...new Set(ends)]
    })
    expect(durations[0]).toHaveLength(1)
    expect(durations[1]).toEqual(durations[0])
  })

  it('completes a worker on its `until$` during the stop', () => {
    const { b, servers, pass } = createWorld()
    const until$ = new Subject<void>()
    const worker = record(b.queue('q').work(() => 1, { until$ }))
    servers.node('b').onStop(() => NEVER)
    void servers.node('b').stop()
    pass(100)
    expect(worker.isComplete).toBe(false)
    until$.next()
    pass(1)
    expect(worker.isComplete).toBe(true)
  })

  it('lets the holder of a lock finish, and begins no further one', () => {
    const { b, servers, after, pass } = createWorld()
    let starts = 0
    const held = record(
      b
        .lock('x')
        .hold(() => after(300, ++starts))
        .pipe(repeat()),
    )
    pass(100)
    void servers.node('b').stop()
    pass(250)
    expect(held).toMatchObject({ values: [1], error: { code: 'stopped' } })
    expect(starts).toBe(1)
  })

  it('lets its work take a lock, and aborts a holder when the time is up', () => {
    const { a, b, servers, after, endless, now, pass } = createWorld()
    const [own, next] = [endless<Held>(), endless<Held>()]
    servers.node('b').onStop(() => after(50).pipe(concatMap(() => b.lock('x').hold(own.work))))
    const begun = now()
    void servers.node('b').stop({ timeout: 400 })
    pass(100)
    record(a.lock('x').hold(next.work))
    pass(100)
    expect(own.starts).toMatchObject([{ abortedAt: begun + 180 }])
    expect(next.starts).toHaveLength(1)
  })

  it('leaves leaderships and firings to others while its work ends', () => {
    const { a, b, servers, endless, pass } = createWorld()
    const [own, next] = [endless<Held>(), endless<Held>()]
    const leading = record(b.leader('x').run(own.work))
    const firings = record(b.schedule('s', '* * * * * *'))
    pass(1100)
    record(a.leader('x').run(next.work))
    servers.node('b').onStop(() => NEVER)
    const { length } = firings.values
    void servers.node('b').stop()
    pass(20)
    expect([own.starts[0]!.signal.aborted, next.starts.length]).toEqual([true, 1])
    pass(2000)
    expect([length, firings.values.length, leading.isComplete]).toEqual([1, 1, false])
    pass(500)
    expect([leading.isComplete, firings.isComplete]).toEqual([true, true])
  })
})
