import { concat, of, tap, throwError } from 'rxjs'
import { ClaimLost, JobFailed, JobNotFound, type Job } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld, record, SHORT_SESSION } from './world.ts'

function setUp(...options: Parameters<typeof createWorld>) {
  const world = createWorld(...options)
  const on = (id: string) => world.on(id).queue('q')
  return { ...world, on, a: on('a'), b: on('b'), c: on('c') }
}

const fail = () => throwError(() => new Error('broken'))
const valuesOf = ({ values }: { values: { value: unknown }[] }) => values.map(({ value }) => value)
const numbered = (length: number) => Array.from({ length }, (_, value) => ({ value }))

describe('a queue', () => {
  it('wakes an idle worker, and gives the result to another process', async () => {
    const { a, b, c, pass, settle } = setUp({ strict: true })
    record(b.work(({ value }) => Promise.resolve({ echo: value })))
    pass(100)
    const value = new Map([['at', new Date(5)]])
    const id = await settle(a.add(value))
    expect(await settle(c.result(id))).toEqual({ echo: value })
    expect(await settle(c.result(id))).toEqual({ echo: value })
  })

  it('keeps an acknowledged job when all servers crash', async () => {
    const { a, on, crash, restart, pass, settle } = setUp()
    await settle(a.add('kept', { delay: 500 }))
    for (const id of 'abc') crash(id)
    for (const id of 'bc') restart(id)
    const worker = record(on('c').work(() => 1))
    pass(1500)
    expect(valuesOf(worker)).toEqual(['kept'])
  })

  it('runs jobs in order per key, and keys in parallel', async () => {
    const { a, b, c, after, pass, settle } = setUp()
    await settle(
      a.addAll(['x1', 'x2', 'y1', 'x3', 'y2'].map((value) => ({ value, key: value[0] }))),
    )
    const started: unknown[] = []
    for (const queue of [b, c])
      record(queue.work(({ value }) => after(100, started.push(value)), { concurrency: 5 }))
    pass(90)
    expect(started).toEqual(['x1', 'y1'])
    pass(300)
    expect(started).toEqual(['x1', 'y1', 'x2', 'y2', 'x3'])
  })

  it('holds back a key during a delay and a backoff, but not behind a failed job', async () => {
    const { a, pass, settle } = setUp()
    await settle(a.add(1, { key: 'k', delay: 100, attempts: 2, backoff: 100 }))
    await settle(a.add(2, { key: 'k', priority: 9 }))
    const worker = record(a.work(({ value }) => (value === 1 ? fail() : 0), { concurrency: 2 }))
    pass(400)
    expect(worker.values.map(({ id, state }) => `${id} ${state}`)).toEqual([
      '1 delayed',
      '1 failed',
      '2 done',
    ])
  })

  it('starts higher priorities first, and equal ones in the order of adding', async () => {
    const { a, pass, settle } = setUp()
    await settle(Promise.all([0, -1, 5, 0, 5].map((priority, i) => a.add(i, { priority }))))
    const worker = record(a.work(() => 0))
    pass(50)
    expect(valuesOf(worker)).toEqual([2, 4, 0, 3, 1])
  })

  it('starts no delayed job early, after an idle time or over an election', async () => {
    const { b, c, crash, now, pass, settle } = setUp()
    const worker = record(c.work(({ value }) => now() - Number(value)))
    pass(5000)
    await settle(b.add(now(), { delay: 2000 }))
    pass(1000)
    await settle(b.add(now(), { delay: 2000 }))
    pass(100)
    crash('a')
    pass(2000)
    expect(worker.values.map(({ result }) => Math.floor(Number(result) / 50) * 50)).toEqual([
      2000, 2000,
    ])
  })

  it('doubles the backoff, keeps a job that failed for good, and retries it on request', async () => {
    const { a, b, now, settle } = setUp()
    const starts: number[] = []
    record(b.work(({ attempt }) => (starts.push(now()) <= 3 ? fail() : attempt)))
    const id = await settle(a.add('x', { backoff: 100 }))
    await expect(settle(a.result(id))).rejects.toThrow(
      'job 1 of the queue "q" failed: Error: broken',
    )
    expect(starts.map((at) => Math.floor((at - starts[0]!) / 100))).toEqual([0, 1, 3])
    expect(await settle(a.jobs('failed'))).toMatchObject([{ id, value: 'x', attempt: 3 }])
    expect(await settle(a.retry(id))).toBe(true)
    expect(await settle(a.result(id))).toBe(4)
    expect(await settle(a.retry(id))).toBe(false)
  })

  it('does not retry after JobFailed, or because a result cannot be stored', async () => {
    const { a, pass, settle } = setUp()
    await settle(a.addAll(numbered(2)))
    record(a.work(({ id }) => (id === 1 ? throwError(() => new JobFailed('no')) : { close() {} })))
    pass(50)
    expect(await settle(a.get(1))).toMatchObject({ state: 'failed', attempt: 1 })
    const second = await settle(a.get(2))
    expect(second).toMatchObject({ state: 'done', result: undefined })
    expect(second?.error).toContain('close')
  })

  it('stores a long error, even if the cut falls inside a character', async () => {
    const { a, settle } = setUp()
    record(a.work(() => Promise.reject(new Error('😀'.repeat(5000)))))
    const id = await settle(a.add('x', { attempts: 1 }))
    await expect(settle(a.result(id))).rejects.toThrow(/😀\ufffd$/)
  })

  it('adds a job once, until onceFor after it is done', async () => {
    const { a, b, pass, settle } = setUp()
    const add = (queue = a) => queue.add('x', { once: 'order 7' })
    expect(await settle(Promise.all([add(), add(), add(b)]))).toEqual([1, 1, 1])
    record(a.work(() => 0, { keep: 0, onceFor: 1000 }))
    pass(900)
    expect(await settle(add())).toBe(1)
    pass(200)
    expect(await settle(add())).toBe(2)
  })

  it('gives the job of a dead worker to another within half a second', async () => {
    const { a, b, c, crash, endless, pass, settle } = setUp()
    const { starts, work } = endless<Job<unknown>>()
    await settle(a.add('x', { attempts: 1 }))
    record(b.work(work))
    pass(150)
    record(c.work(work))
    expect(await settle(a.jobs('running'))).toMatchObject([{ holder: 'b' }])
    crash('b')
    pass(500)
    expect(starts).toMatchObject([
      { id: 1, attempt: 1 },
      { id: 1, attempt: 2 },
    ])
    expect(starts[1]!.fence).toBeGreaterThan(starts[0]!.fence)
  })

  it('refuses the result of a worker that has lost its job', async () => {
    const { a, b, c, isolate, heal, after, pass, settle } = setUp({}, SHORT_SESSION)
    await settle(a.add('x'))
    const first = record(b.work(() => after(100, 'of b')))
    pass(50)
    isolate('b')
    record(c.work(() => after(1500, 'of c')))
    pass(800)
    heal()
    expect(await settle(a.result(1))).toBe('of c')
    expect(first.values).toMatchObject([{ state: 'lost', error: { code: 'claim-lost' } }])
  })

  it('aborts a job when its worker unsubscribes, when it takes too long, and when it is removed', async () => {
    const { a, b, endless, pass, settle } = setUp()
    const { starts, work } = endless<Job<unknown>>()
    await settle(a.add('x', { backoff: 0, once: 'x' }))
    const watched = record(a.watch(1))
    const first = record(a.work(work))
    pass(20)
    record(b.work(work, { timeout: 300 }))
    first.stop()
    pass(350)
    expect(await settle(a.remove(1))).toBe(true)
    pass(120)
    expect(starts.map(({ signal }) => (signal.reason as Error).name)).toEqual([
      'AbortError',
      'Timeout',
      ClaimLost.name,
    ])
    expect(watched.error).toBeInstanceOf(JobNotFound)
    expect(await settle(a.add('x', { once: 'x' }))).toBe(2)
  })

  it('lets a worker finish its running jobs after `until$`', async () => {
    const { a, after, pass, settle } = setUp()
    await settle(a.addAll(numbered(5)))
    const worker = record(a.work(() => after(100), { concurrency: 2, until$: after(50) }))
    pass(150)
    expect(worker.isComplete).toBe(true)
    expect(await settle(a.counts())).toMatchObject({ done: 2, running: 0, waiting: 3 })
  })

  it('shows the progress of a job, and skips values that a later one overtook', async () => {
    const { a, b, after, pass, settle } = setUp()
    const watched = record(a.watch(await settle(a.add('x'))))
    record(b.work(({ progress }) => concat(of(1, 2, 3).pipe(tap(progress)), after(50))))
    pass(100)
    expect(watched.values.map(({ state, progress }) => [state, progress].join())).toEqual([
      'waiting,',
      'running,',
      'running,1',
      'running,3',
      'done,3',
    ])
    expect(watched.isComplete).toBe(true)
  })

  it('limits the rate of all workers together', async () => {
    const { a, b, c, pass, settle } = setUp()
    await settle(a.addAll(numbered(20)))
    for (const queue of [b, c]) record(queue.work(() => 0, { limit: { per: 1000, max: 3 } }))
    pass(2500)
    expect(await settle(a.counts())).toMatchObject({ done: 9, waiting: 11 })
  })

  it('does not wait for the window of a former limit with a longer period', async () => {
    const { a, b, c, pass, settle } = setUp()
    await settle(a.addAll(numbered(20)))
    const stop = new AbortController()
    record(b.work(() => 0, { limit: { per: 600_000, max: 1 }, signal: stop.signal }))
    pass(500)
    stop.abort()
    record(c.work(() => 0, { limit: { per: 1000, max: 3 } }))
    pass(2500)
    expect(await settle(a.counts())).toMatchObject({ done: 9, waiting: 11 })
  })

  it('starts nothing while it is paused, and keeps only the latest done jobs', async () => {
    const { a, b, pass, settle } = setUp()
    await settle(a.pause())
    await settle(a.addAll(numbered(5)))
    const worker = record(b.work(() => 0, { keep: 2 }))
    pass(100)
    expect(worker.values).toEqual([])
    await settle(a.resume())
    pass(100)
    expect(await settle(a.jobs('done'))).toMatchObject([{ id: 4 }, { id: 5 }])
    await expect(settle(a.result(1))).rejects.toThrow(JobNotFound)
  })

  it('needs one entry for the adds of a turn, one for each job of a worker, and none while idle', async () => {
    const { a, servers, pass, settle } = setUp()
    const commits = record(servers.node('a').commits$)
    await settle(Promise.all(numbered(10).map((job) => a.add(job))))
    record(a.work(() => 0, { keep: 100 }))
    pass(2500)
    expect(
      commits.values.splice(0).filter(({ command }) => command[1].type !== 'tick'),
    ).toHaveLength(1 + 1 + 10)
    pass(20_000)
    expect(commits.values).toEqual([])
  })

  it('passes values and results that together exceed a command', async () => {
    const { a, pass, settle } = setUp()
    await settle(Promise.all(numbered(5).map(() => a.add('x'.repeat(500_000)))))
    record(a.work(({ value }) => value, { concurrency: 5 }))
    pass(100)
    expect(await settle(a.counts())).toMatchObject({ done: 5 })
  })

  it('refuses a bad job, and adds the others of its turn', async () => {
    const { a, settle } = setUp()
    const calls = [
      a.add(() => 0),
      a.add(1, { delay: -1 }),
      a.add(1, { key: '😀'.slice(1) }),
      a.add('x'.repeat(600_000)),
      a.add(1, { signal: AbortSignal.abort('no') }),
      a.add(1),
    ]
    expect(await settle(Promise.allSettled(calls))).toMatchObject([
      { reason: { code: 'not-replicable' } },
      { reason: { option: 'delay' } },
      { reason: { option: 'key' } },
      { reason: { expected: 'at most 524288 bytes' } },
      { reason: 'no' },
      { value: 1 },
    ])
  })

  it('rejects all waiting adds after one timeout without a majority', async () => {
    const { b, isolate, settle } = setUp({}, { timeout: 100 })
    isolate('b')
    const results = await settle(Promise.allSettled(numbered(1100).map((job) => b.add(job))))
    expect([results[0], results.at(-1)]).toMatchObject([
      { reason: { outcome: 'unknown' } },
      { reason: { outcome: 'none' } },
    ])
  })
})
