import { filter, merge, NEVER, noop, Subject, throwError, type Observable } from 'rxjs'
import type { AddOptions, Coordinator, RunOptions } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

const EACH_SECOND = '* * * * * *'

function watched() {
  const world = createWorld({ isSlow: true })
  const traces = record(
    world.servers.watch('a', (node) => node.trace$.pipe(filter((it) => it.type === 'notice'))),
  )
  return {
    ...world,
    lines: (code: string) => traces.values.flatMap((it) => (it.code === code ? it.message : [])),
  }
}

describe('a second schedule of one name', () => {
  type Use = (shop: Coordinator) => Observable<unknown>
  const tick = (shop: Coordinator) => shop.schedule('q:tick', EACH_SECOND)
  const plain: Use = tick
  const run: Use = (shop) => tick(shop).run(noop)
  const runAnother: Use = (shop) => tick(shop).run(() => 1)
  const inBerlin: Use = (shop) => shop.schedule('q:tick', EACH_SECOND, { timeZone: 'CET' })
  const repeat =
    (value: number, expression = EACH_SECOND): Use =>
    (shop) =>
      shop.queue('q').repeat('tick', expression, { value })

  it.each<[string, Use, Use, string?]>([
    ['another handler', run, runAnother, 'with different handlers'],
    ['a handler and a subscriber', run, plain, 'with different handlers'],
    ['another time zone', plain, inBerlin, `as '${EACH_SECOND}' in UTC and as`],
    ['another expression', repeat(1), repeat(1, '0 3 * * *'), "as '0 3 * * *' in UTC"],
    ['another value', repeat(1), repeat(2), 'or values'],
    ['the same handler', run, run],
    ['the same value', repeat(1), repeat(1)],
    ['two subscribers', plain, plain],
  ])('with %s warns once, if they differ', (_, first, second, text) => {
    const { a, pass, lines } = watched()
    record(merge(first(a), second(a), second(a)))
    pass(4_000)
    expect(lines('schedule-name-shared')).toEqual(text ? [expect.stringContaining(text)] : [])
  })

  it('is no mistake in a successor, or in another process', () => {
    const { a, b, on, pass, lines } = watched()
    const until$ = new Subject<void>()
    record(tick(a).run(() => NEVER, { until$ }))
    pass(1_500)
    until$.next()
    const old = record(runAnother(a))
    pass(4_000)
    record(merge(run(a), runAnother(b), runAnother(on('a'))))
    pass(1_000)
    old.stop()
    pass(4_000)
    expect(lines('schedule-name-shared')).toEqual([])
  })
})

describe('the firings of a schedule', () => {
  it.each<[string, (run: number) => number, RunOptions, number]>([
    ['one very slow run', (run) => (run === 1 ? 8_000 : 1), {}, 1],
    ['a run that hangs', () => 1e6, {}, 1],
    ['runs that are a little too slow', () => 1_400, {}, 1],
    ['one run that delays the next two', (run) => (run === 1 ? 2_500 : 1), {}, 0],
    ['slow runs that skip', () => 8_000, { overlap: 'skip' }, 0],
    ['slow runs that are told to wait', () => 8_000, { overlap: 'wait' }, 0],
  ])('behind %s warn if they pile up', (_, msOf, options, count) => {
    const { a, pass, after, lines } = watched()
    let runs = 0
    record(a.schedule('poll', EACH_SECOND).run(() => after(msOf(++runs)), options))
    pass(15_000)
    const line: unknown = expect.stringMatching(/^3 firings of the schedule "poll".*'skip'/)
    expect(lines('schedule-backlog')).toEqual(Array(count).fill(line))
  })

  it('do not warn while missed ones catch up', () => {
    const { a, pass, after, lines } = watched()
    const poll$ = a.schedule('poll', EACH_SECOND, { missed: 'all' }).run(() => after(300))
    const before = record(poll$)
    pass(1_500)
    before.stop()
    pass(20_000)
    const later = record(poll$)
    pass(10_000)
    expect(later.values.length).toBeGreaterThan(25)
    expect(lines('schedule-backlog')).toEqual([])
  })
})

describe('a job that adds its next run', () => {
  it.each<[AddOptions, boolean]>([
    [{}, false],
    [{ onceUntil: 'end' }, false],
    [{ onceUntil: 'start', key: 'poll' }, true],
  ])('with %o goes on, or else warns', async (options, goesOn) => {
    const { a, flow, settle, lines } = watched()
    const next = () => a.queue('q').add(0, { once: 'poll', delay: 100, ...options })
    const worker = record(a.queue('q').work(next))
    await settle(next())
    await flow(1_000)
    expect(worker.values.length > 1).toBe(goesOn)
    const line: unknown = expect.stringMatching(/^job 1 of the queue "q" has added a job with its/)
    expect(lines('job-blocks-itself')).toEqual(goesOn ? [] : [line])
  })

  it('is not a duplicate from outside, or one that addOnce reports', async () => {
    const { a, flow, settle, lines } = watched()
    const queue = a.queue('q')
    record(queue.work(() => merge(queue.addOnce(0, { once: 'poll' }), NEVER)))
    for (let i = 0; i < 2; i++) {
      expect(await settle(queue.add(0, { once: 'poll' }))).toBe(1)
      await flow(100)
    }
    expect(lines('job-blocks-itself')).toEqual([])
  })
})

it.each([1, 2])('a stop writes the lines that the limit holds back, of %i', async (count) => {
  const { a, servers, pass, settle, lines } = watched()
  const names = ['mails', 'payments'].slice(0, count)
  for (const name of names) {
    record(a.queue(name).work(() => throwError(() => new Error(`${name} broke`))))
    await settle(a.queue(name).add(1, { attempts: 1 }))
    pass(100)
  }
  expect(lines('job-failed')).toHaveLength(1)
  await settle(servers.node('a').stop())
  servers.start('a')
  pass(5_000)
  await settle(servers.node('a').stop())
  expect(lines('job-failed')).toEqual(names.map((it): unknown => expect.stringContaining(it)))
})
