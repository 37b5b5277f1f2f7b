import { readFileSync } from 'node:fs'
import { createTask } from 'node-cron'
import { lastValueFrom, type Subscription } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Timetable } from '../../extensions/coordination/client/timetable.ts'
import { createWorld, record } from '../extensions/coordination/world.ts'

const PAGE = readFileSync('docs/guide/migration.md', 'utf8')

/** The code beside the cell that begins with `theirs`. */
function counterpart(theirs: string): string {
  const row = PAGE.split('\n').find((line) => line.startsWith(`| \`${theirs}`))!
  return /`(.*?)`/.exec(row.split(' | ')[1]!)![1]!
}

/** Evaluates code of the page, with these names. */
function evaluate<T>(code: string, names: object): T {
  const scope = { lastValueFrom, name: 'x', ...names }
  // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the page's code is what is tested
  const run = new Function(...Object.keys(scope), `return ${code}`) as (...args: unknown[]) => T
  return run(...Object.values(scope))
}

const rejecting = () => vi.fn(() => Promise.reject(new Error('the database is down')))

describe('from node-cron', () => {
  const EACH_SECOND = '* * * * * *'

  /** Runs a schedule on three servers, for three firings. */
  async function fire(code: string, fn: () => Promise<unknown>): Promise<void> {
    const { a, b, c, flow } = createWorld()
    const tasks = [a, b, c].map((coordinator) =>
      evaluate<Subscription>(code, { coordinator, expression: EACH_SECOND, timeZone: 'UTC', fn }),
    )
    await flow(3_100)
    expect(tasks.map(({ closed }) => closed)).toEqual([false, false, false])
    for (const task of tasks) task.unsubscribe()
    await flow(2_000)
  }

  it('a job that rejects runs once for each firing, and its rejection is handled', async () => {
    const handled = vi.fn()
    const fn = vi.fn(() => ({
      then: (_: unknown, reject: (error: Error) => void) => (handled(), reject(new Error('down'))),
    }))
    await fire(counterpart('cron.schedule'), fn as never)
    expect([fn.mock.calls.length, handled.mock.calls.length]).toEqual([3, 3])
  })

  it.each([
    ['overlaps', "overlap: 'allow'", 3],
    ['is skipped with noOverlap', counterpart('noOverlap'), 1],
  ])('a slow job %s', async (_, option, calls) => {
    const fn = vi.fn(() => new Promise(() => undefined))
    await fire(counterpart('cron.schedule').replace("overlap: 'allow'", option), fn)
    expect(fn).toHaveBeenCalledTimes(calls)
  })

  it('the expression for the first Monday fires when that of node-cron does', () => {
    const [, theirs, ours] = /`(0 9 [^`]*)` fires.*write `([^`]*)`/.exec(PAGE)!
    const task = createTask(theirs!, () => undefined, { timezone: 'UTC' })
    onTestFinished(() => task.destroy())
    const days = Array.from({ length: 70 }, (_, day) => Date.UTC(2030, 0, 1 + day, 9))
    const daysOf = (expression: string) =>
      days.filter((time) => new Timetable(expression, {}).next(time - 1) === time)
    const expected = days.filter((time) => task.match(new Date(time)))
    expect(expected).toHaveLength(3)
    expect(daysOf(ours!)).toEqual(expected)
    expect(daysOf(theirs!)).not.toEqual(expected)
  })
})

it.each(['await redlock.using', 'client.lock'])(
  'the counterpart of `%s` gives the result or the error of the work',
  async (theirs) => {
    const { a: coordinator, settle } = createWorld()
    const code = counterpart(theirs).replace('await ', '').replace('…', 'fn()')
    const hold = (fn: unknown) => settle(evaluate<Promise<unknown>>(code, { coordinator, fn }))
    await expect(hold(rejecting())).rejects.toThrow('the database is down')
    expect(await hold(() => Promise.resolve('done'))).toBe('done')
  },
)

it("the counterpart of BullMQ's worker outlives a job that rejects", async () => {
  const { a: coordinator, flow, settle } = createWorld()
  const queue = evaluate<ReturnType<typeof coordinator.queue>>(counterpart('new Queue'), {
    coordinator,
  })
  const fn = rejecting()
  const worker = evaluate<Subscription>(counterpart('new Worker'), { queue, fn, concurrency: 2 })
  await settle(
    evaluate<Promise<unknown>>(`queue.${counterpart('add(jobName')}`, { queue, data: 1 }),
  )
  await flow(10_000)
  expect(fn).toHaveBeenCalledTimes(Number(/`attempts`: \*\*(\d+)/.exec(PAGE)![1]))
  expect(worker.closed).toBe(false)
})

describe('from etcd3', () => {
  it('a campaign reports the error of its service', async () => {
    const { a: coordinator, flow } = createWorld()
    const error = vi.fn()
    evaluate(counterpart('client.election'), { coordinator, service: rejecting(), error })
    await flow(500)
    expect(error.mock.calls).toMatchObject([[{ message: 'the database is down' }]])
  })

  it('a watch sees a put and a transaction', async () => {
    const { a: coordinator, flow, settle } = createWorld()
    const names = { coordinator, key: 'k', initial: 0, value: 1, fn: (n: number) => n + 1 }
    const { values } = record<number>(evaluate(counterpart('client.watch'), names))
    await flow(500)
    await settle(evaluate<Promise<unknown>>(counterpart('client.put'), names))
    await settle(evaluate<Promise<unknown>>(counterpart('client.stm'), names))
    await flow(500)
    expect(values).toEqual([0, 1, 2])
  })
})
