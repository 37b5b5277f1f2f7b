import { BehaviorSubject } from 'rxjs'
import { combine, restoreCluster, type Notice } from 'rxraft'
import {
  coordinate,
  coordination,
  type CoordinationCommand as Command,
  type JobInfo,
} from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import { applyCommand } from '../../../extensions/coordination/machine/apply.ts'
import { answerQuery } from '../../../extensions/coordination/machine/query.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { sessionOf, tickOf, value } from './commands.ts'
import { record } from './world.ts'

const DAY = 86_400_000

function machineWith(rules: number) {
  const state = coordination.coordination.initial.draft()
  const { tables } = state
  let index = 0
  const apply = (command: Command) => applyCommand(tables, command, { index: ++index, term: 1 })
  apply({ type: 'upgrade', rules })
  return {
    tables,
    apply,
    tick: (ms: number) => apply(tickOf(state, ms)),
    add: (name: string, length: number, delay: number) =>
      apply({ type: 'add', name, jobs: Array.from({ length }, () => ({ value, delay })) }),
    waiting: (name: string) => tables.queues.get([name])!.waiting,
  }
}

describe('behind thousands of jobs of another queue', () => {
  it.each([
    [1, 0],
    [2, 1],
  ])('under the rules %i, two ticks start and end %i delays', (rules, waiting) => {
    const machine = machineWith(rules)
    machine.add('news', 2500, 10)
    machine.add('sms', 1, 200)
    machine.tick(0)
    machine.tick(200)
    expect(machine.waiting('sms')).toBe(waiting)
  })

  it('limits and sessions end on time, the jobs keep their order, and no lane is left', () => {
    const { tables, apply, add, tick, waiting } = machineWith(2)
    add('news', 1000, 1)
    tick(0)
    apply({ type: 'limit', name: 'l', per: 50, max: 1, cost: 1 })
    apply({ type: 'acquire', kind: 'lock', name: 'x', session: sessionOf('s') })
    tick(0)
    tick(100)
    expect(tables.windows.scan([])).toEqual([])
    expect(tables.sessions.get(['s'])).toMatchObject({ misses: 1 })
    expect(tables.jobs.scan(['news']).findIndex(({ state }) => state === 'delayed')).toBe(
      waiting('news'),
    )
    for (let i = 0; i < 20; i++) tick(100)
    expect([waiting('news'), tables.laneOrder.scan([])]).toEqual([1000, []])
  })
})

describe('what is due, behind thousands of other timers', () => {
  const rate = { per: 100, max: 1, cost: 1 }
  const work = { type: 'work', name: 'q', session: sessionOf('s'), keep: 9, onceFor: 100 } as const

  it('a window and a `once` end on time, although no tick has started or fired their timers', () => {
    const { tables, apply, add, tick } = machineWith(3)
    const addOnce = () => apply({ type: 'add', name: 'q', jobs: [{ value, once: 'x' }] }).value
    const limit = () => apply({ type: 'limit', name: 'l', ...rate }).value
    const find = () => answerQuery(tables, { type: 'jobByOnce', name: 'q', once: 'x' })
    for (let i = 0; i < 7000; i++) apply({ type: 'limit', name: `other ${i}`, ...rate })
    add('news', 1, 1)
    addOnce()
    apply({ ...work, reports: [], take: 1 })
    const { fence } = tables.jobs.get(['q', 1])!
    apply({ ...work, reports: [{ id: 1, fence, result: value }], take: 0 })
    limit()
    tick(0)
    tick(99)
    expect([limit(), addOnce(), find()]).toMatchObject([{ retryAfter: 1 }, [1], { job: { id: 1 } }])
    tick(1)
    expect(tables.timers.get(['once', 'q', 'x'])).toMatchObject({ isStarted: false })
    expect([find(), limit(), addOnce()]).toMatchObject([{ job: undefined }, { allowed: true }, [2]])
    expect([limit(), addOnce()]).toMatchObject([{ allowed: false }, [2]])
    for (let i = 0; i < 10; i++) tick(1)
    expect(tables.timerStarts.scan([])).toEqual([])
    expect(tables.timers.get(['limit', 'other 6999', 100])).toMatchObject({ time: 100 })
    expect(tables.timers.get(['once', 'q', 'x'])).toBeUndefined()
  })

  it('ticks keep up with callers that use a new name each time', () => {
    const { tables, apply, tick } = machineWith(3)
    for (let round = 0; round < 8; round++) {
      for (let i = 0; i < 500; i++) apply({ type: 'limit', name: `${round} ${i}`, ...rate })
      tick(50)
    }
    expect(tables.windows.scan([])).toHaveLength(1000)
  })

  it('a short delay ends on time behind longer ones of its own queue', () => {
    const { add, tick, waiting } = machineWith(3)
    add('q', 2000, DAY)
    add('q', 1, 200)
    tick(0)
    tick(200)
    expect(waiting('q')).toBe(1)
  })

  it('a worker fills its slots with due jobs, and with no others', () => {
    const { apply, add, tick } = machineWith(3)
    add('q', 300, 10)
    add('q', 1, 11)
    tick(0)
    tick(10)
    expect(apply({ ...work, reports: [], take: 400 }).value).toMatchObject({
      jobs: { length: 300 },
    })
  })
})

describe('pages', () => {
  const { tables, apply } = machineWith(2)
  const jobs = Array.from({ length: 20 }, (_, i) => ({
    value,
    priority: i % 3,
    ...(i % 2 && { key: 'k' }),
  }))
  apply({ type: 'add', name: 'q', jobs })
  const list = (page: object, state = 'waiting') =>
    answerQuery(tables, {
      type: 'after' in page ? 'jobsAfter' : 'jobs',
      name: 'q',
      state,
      limit: 3,
      ...page,
    } as never) as JobInfo[]
  const all = list({ limit: 100 })

  it('are the same by offset and by cursor, across priorities and keys', () => {
    expect(all).toHaveLength(20)
    all.forEach(({ cursor }, i) => {
      expect(list({ offset: i + 1 })).toEqual(all.slice(i + 1, i + 4))
      expect(list({ after: cursor })).toEqual(all.slice(i + 1, i + 4))
    })
  })

  it('read only their own rows, and skip none at either end', () => {
    const reads: unknown[] = []
    const { jobOrder } = tables
    const page: typeof jobOrder.page = (prefix, ...range) => (
      reads.push(range),
      jobOrder.page(prefix, ...range)
    )
    const watched = { ...tables, jobOrder: { page } as typeof jobOrder }
    answerQuery(watched, { type: 'jobs', name: 'q', state: 'waiting', limit: 3, offset: 17 })
    expect(reads).toEqual([[3, 0, true]])
  })

  it('go on behind a job that has left, and refuse the cursor of another state', () => {
    apply({ type: 'remove', name: 'q', id: all[0]!.id })
    expect(list({ after: all[0]!.cursor })).toEqual(all.slice(1, 4))
    expect(() => list({ after: all[0]!.cursor }, 'done')).toThrow('the cursor of a done job')
    expect(() => list({ after: '17' })).toThrow('the `cursor` of a listed job')
  })
})

function oneServer(options: object = {}, clock = new VirtualClock()) {
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>({}, clock)
  const node = servers.restart('a', { machine: combine(coordination), ...options })
  onTestFinished(servers.stop)
  return { ...servers, node, shop: coordinate(node) }
}

it('on a full server, the oldest done jobs give way, and no others', async () => {
  const [full$, notices] = [new BehaviorSubject(false), [] as string[]]
  const { shop, pass, settle } = oneServer({ full$, log: ({ code }: Notice) => notices.push(code) })
  const [large, small] = [shop.queue('large'), shop.queue('small')]
  for (const queue of [large, small]) record(queue.work(() => null))
  const added = Array.from({ length: 16 }, () => [large.add('x'.repeat(200_000)), small.add(1)])
  await settle(Promise.all([...added.flat(), large.add('later', { delay: DAY })]))
  pass(3000)
  expect(await settle(large.counts())).toMatchObject({ done: 16 })
  full$.next(true)
  pass(5000)
  expect((await settle(large.jobs('done'))).map(({ id }) => id)).toEqual([13, 14, 15, 16])
  expect((await settle(shop.overview())).queues).toMatchObject([{ delayed: 1 }, { done: 16 }])
  expect(notices).toContain('done-jobs-removed')
})

it.each([true, false])(
  'after a restore, a job whose date has passed runs, and a later one shows its date (timers started: %s)',
  async (areStarted) => {
    const clock = new VirtualClock()
    const began = Date.now() - 30 * DAY
    clock.runUntil(began)
    const old = oneServer({}, clock)
    const jobs = [20, 40].map((value) => ({ value, runAt: new Date(began + value * DAY) }))
    // The tick of this job makes the next one wait for 10 ms.
    await old.settle(old.shop.queue('other').add(0, { delay: DAY }))
    old.pass(1)
    await old.settle(old.shop.queue('q').addAll(jobs))
    if (areStarted) old.pass(50)
    const storage = memory()
    await old.settle(restoreCluster(storage, { id: 'a', backup: old.node.backup() }))
    old.stop()
    clock.runUntil(began + 30 * DAY)
    const { shop, pass, settle } = oneServer({ storage }, clock)
    const attempts = record(shop.queue('q').work(({ value }) => value))
    pass(1000)
    expect(attempts.values).toMatchObject([{ result: 20 }])
    const { dueAt } = (await settle(shop.queue('q').get(2)))!
    expect(Math.abs(dueAt! - (began + 40 * DAY))).toBeLessThan(1000)
  },
)
