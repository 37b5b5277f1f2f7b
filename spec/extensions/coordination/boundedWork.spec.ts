// Each command and query touches as many rows in a large state as in a larger one.

import { combine, raft } from 'rxraft'
import { coordinate, coordination, sqliteCoordination } from 'rxraft/coordination'
import { askInSteps } from 'rxraft/internal'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { asyncScheduler, firstValueFrom, of } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { applyCommand } from '../../../extensions/coordination/machine/apply.ts'
import { answerQuery } from '../../../extensions/coordination/machine/query.ts'
import {
  createTables,
  type Table,
  type Tables,
} from '../../../extensions/coordination/machine/tables.ts'
import { newSchedule } from '../../../extensions/coordination/newSchedule.ts'
import type {
  Command,
  CommandType,
  Query,
  QueryType,
  ResultOf,
} from '../../../extensions/coordination/protocol.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { itSampled } from '../../support/releaseTier.ts'
import { sessionOf, tickOf, value } from './commands.ts'

const name = 'q'
const session = { ...sessionOf('s'), timeout: 3_600_000 }
const WORK = { name, session, take: 1e6, keep: 1e6, onceFor: 1e9, reports: [] }
const CRON = { expression: '@daily', timeZone: 'UTC', next: 2 }
const RATE = { per: 1e9, max: 9, cost: 1 }
const POSITION = { index: 1, term: 1 }
const range = (length: number) => Array.from({ length }, (_, i) => i)

/** Has at least `size` of each thing that is stored, and of jobs in each state but `running`. */
function stateOf(size: number) {
  const state = coordination.coordination.initial.draft()
  const apply = (command: Command) => applyCommand(state.tables, command, POSITION, true).value
  apply({ type: 'upgrade', rules: 7 })
  for (const i of range(size)) {
    const own = `n${1e5 + i}`
    apply({ type: 'add', name, jobs: [{ value, once: own }, { value }] })
    const { jobs } = apply({ type: 'work', ...WORK }) as ResultOf<'work'>
    const reports = jobs.map(([id, fence], k) => ({
      id,
      fence,
      ...(k ? { isFinal: true } : { result: value }),
    }))
    apply({ type: 'work', ...WORK, reports })
    apply({ type: 'add', name: own, jobs: [{ value, delay: 1 }] })
    apply({ type: 'limit', name: own, ...RATE })
    apply({ type: 'set', name: own, value })
    apply({ type: 'schedule', name: own, ...CRON, after: 1 })
    apply({ type: 'acquire', kind: 'lock', name: own, session: { ...session, id: 'locks' } })
    apply(newSchedule(name, own, { every: 1000 }, 1, {}))
  }
  apply(tickOf(state, 0))
  apply(newSchedule(name, 'x', { every: 1000 }, 1, { overlap: 'wait' }))
  for (const at of range(size)) {
    apply({ type: 'runSchedule', name, schedule: 'x', at })
    apply({
      type: 'add',
      name,
      jobs: [{ value, priority: at }, { value }, { value }, { value }, { value, delay: 1e9 }],
    })
  }
  apply(tickOf(state, 0))
  return { state, size }
}

type Filled = ReturnType<typeof stateOf>
type Rows<T extends string, All extends { type: T }> = {
  [K in T]: (filled: Filled) => Omit<Extract<All, { type: K }>, 'type'>
}

const COMMANDS: Rows<CommandType, Command> = {
  tick: ({ state }) => tickOf(state, 10) as Command<'tick'>,
  renew: () => ({ session }),
  release: () => ({ session, fences: [1] }),
  acquire: () => ({ name, kind: 'lock', session }),
  add: () => ({ name, jobs: [{ value, key: 'schedule:x', once: 'new' }] }),
  work: () => WORK,
  progress: () => ({ name, id: 1, fence: 1, progress: value }),
  observe: () => ({ name, id: 1 }),
  retry: () => ({ name, id: 2 }),
  remove: () => ({ name, id: 2 }),
  removeByOnce: () => ({ name, once: 'n100000' }),
  pause: () => ({ name, isPaused: true }),
  limit: () => ({ name, ...RATE }),
  refund: () => ({ name: 'n100000', ...RATE, window: 3 }),
  set: () => ({ name, value }),
  schedule: () => ({ name, ...CRON, after: 1 }),
  fire: () => ({
    name,
    ...CRON,
    due: 1,
    add: { queue: name, job: { value } },
    unlessBusy: true,
    timing: { missed: 'once', missedAfter: 100 },
  }),
  unschedule: () => ({ name: 'n100000' }),
  upgrade: () => ({ rules: 5, heap: { server: 'a', bytes: 1, members: [] } }),
  gone: () => ({ process: 's' }),
  retryAll: () => ({ name }),
  removeAll: () => ({ name, state: 'waiting' }),
  deleteQueue: () => ({ name }),
  deleteShared: () => ({ name: 'n100000' }),
  deleteLimit: () => ({ name: 'n', isPrefix: true }),
  listen: () => ({ name }),
  setMaxRunning: () => ({ name, maxRunning: 1 }),
  setSchedule: () => newSchedule(name, 'x', '@daily', 1, {}),
  setBoundedSchedule: () => newSchedule(name, 'x', '@daily', 1, { endAt: 1 }),
  deleteSchedule: () => ({ name, schedule: 'x', removeJobs: true }),
  runSchedule: () => ({ name, schedule: 'x', at: 1 }),
  advanceSchedules: ({ state }) => ({
    at: 1e6,
    advances: [[0, state.tables.storedSchedules.get([name, 'x'])!.number, 1e6, 2e6, true]],
  }),
}

const middle = ({ size }: Filled) =>
  ({ name, state: 'waiting', limit: 9, offset: 2 * size }) as const

/** These estimates stop at more rows than a test should store. */
const ESTIMATES = ['space', 'surplus'] as const

const QUERIES: Rows<
  Exclude<QueryType, (typeof ESTIMATES)[number]>,
  Query<Exclude<QueryType, (typeof ESTIMATES)[number]>>
> = {
  clock: () => ({}),
  overview: () => ({ name: '' }),
  counts: () => ({ name }),
  job: () => ({ name, id: 1 }),
  jobByOnce: () => ({ name, once: 'n100000' }),
  jobs: middle,
  laterJobs: middle,
  jobsAfter: (filled) => ({ ...middle(filled), after: '0.0.0' }),
  holder: () => ({ name: 'n100000', kind: 'lock' }),
  shared: () => ({ name: 'n100000' }),
  storedSchedule: () => ({ name, schedule: 'x' }),
  storedSchedules: () => ({ name, limit: 100 }),
  hasSchedules: () => ({}),
  hasCronJobs: () => ({}),
  dueSchedules: () => ({ now: 1e6, from: [] }),
  origins: () => ({}),
  grows: () => ({ command: { type: 'set', name, value } }),
}

/** The rows that a call reads, skips and writes, and the most that one scan asks for. */
function workOf({ state }: Filled, call: (tables: Tables) => unknown) {
  const { tables } = state.draft()
  const work = { rows: 0, limit: 0 }
  const count = (rows: unknown[], limit = Infinity, skipped = 0) => {
    work.rows += 1 + rows.length + skipped
    work.limit = Math.max(work.limit, limit)
    return rows
  }
  call(
    createTables((name) => {
      const table: Table<unknown> = tables[name]
      return {
        get: (key) => (work.rows++, table.get(key)),
        set: (key, row) => (work.rows++, table.set(key, row)),
        delete: (key) => (work.rows++, table.delete(key)),
        scan: (...range) => count(table.scan(...range), range[1]),
        scanNames: (...range) => count(table.scanNames(...range), range[2]),
        page: (...range) => count(table.page(...range), range[1], range[2]),
      }
    }),
  )
  return work
}

const [large, larger] = [stateOf(1100), stateOf(1400)]

describe('more jobs, schedules, queues, limits, values and locks', () => {
  it.each(Object.entries(COMMANDS))('add no work to the command %s', (type, fields) => {
    const rowsIn = (filled: Filled) =>
      workOf(filled, (tables) =>
        applyCommand(tables, { type, ...fields(filled) } as Command, POSITION, true),
      ).rows
    expect(rowsIn(larger)).toBe(rowsIn(large))
  })

  it.each(Object.entries(QUERIES))('add no work to a step of the query %s', (type, fields) => {
    const rowsIn = (filled: Filled) =>
      workOf(filled, (tables) =>
        answerQuery(tables, { type, ...fields(filled), inSteps: true } as Query),
      ).rows
    expect(rowsIn(larger)).toBe(rowsIn(large))
  })

  it.each(ESTIMATES)('add none to the query %s beyond 100,000 rows of a kind', (type) => {
    expect(workOf(large, (tables) => answerQuery(tables, { type })).limit).toBe(100_000)
  })
})

it('ticks serve the delays of all queues in turns', () => {
  const state = large.state.draft()
  for (const ms of [10, 0, 0, 0, 0]) applyCommand(state.tables, tickOf(state, ms), POSITION)
  expect(state.tables.queues.scanNames([], 'n').filter(({ delayed }) => delayed > 0)).toEqual([])
})

it.each<Query>([
  { type: 'overview', name: '' },
  { type: 'overview', name: 'n101' },
  { type: 'laterJobs', ...middle(larger) },
  ...[2001, 5595, 6995, 9000].map((offset): Query => ({
    type: 'jobsAfter',
    ...middle(larger),
    after: '0.0.0',
    offset,
  })),
])('the steps of %j give the whole answer', async (query) => {
  const { tables } = larger.state
  const ask = (step: Query) => of(answerQuery(tables, step))
  expect(await firstValueFrom(askInSteps(query, ask, asyncScheduler))).toEqual(
    answerQuery(tables, query),
  )
})

itSampled(['memory', 'SQLite'], 2)(
  'a coordinator finds just the names with a prefix, and a far page, in %s',
  async (store) => {
    const machine =
      store === 'memory' ? combine(coordination) : sqlite(temporaryPath(), sqliteCoordination)
    const node = raft<unknown, unknown, unknown, unknown, unknown>({
      id: 'a',
      storage: memory(),
      proposeTimeout: Infinity,
      queryTimeout: Infinity,
      machine: machine as never,
    })
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    const shop = coordinate(node, { timeout: 60_000 })
    const names = ['', ' ', '!', '"', '\0', '~', '\u{10ffff}a', ...range(260)]
      .map((it) => `b${it}`)
      .sort()
    const all = ['a', ...names, 'c']
    await Promise.all(all.flatMap((it) => [shop.queue(it).pause(), shop.limit(it, RATE)]))
    await Promise.all(
      range(300).map(() =>
        node.apply(['coordination', { type: 'acquire', kind: 'lock', name: 'b', session }]),
      ),
    )
    expect(await shop.overview({ prefix: 'b' })).toMatchObject({
      queues: names.map((name) => ({ name })),
      locks: [{ waiting: 299 }],
    })
    expect(
      await node.read(['coordination', { type: 'overview', name: 'c', after: ['a'] }]),
    ).toMatchObject({ queues: [{ name: 'c' }] })
    expect(await shop.deleteLimit('b', { isPrefix: true })).toBe(names.length)
    const queue = shop.queue('a')
    await queue.addAll(range(2010).map((value) => ({ value })))
    const [first] = await queue.jobs('waiting', { limit: 1 })
    expect(await queue.jobs('waiting', { after: first!.cursor, offset: 2008 })).toMatchObject([
      { value: 2009 },
    ])
  },
)
