import { coordination, setSchedule, type CoordinationCommand as Command } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { newSchedule } from '../../../extensions/coordination/newSchedule.ts'
import type { ResultOf } from '../../../extensions/coordination/protocol.ts'
import { sessionOf, tickOf, value } from './commands.ts'

const machine = coordination.coordination
const name = 'q'
const WORK = {
  type: 'work',
  name,
  session: sessionOf('s'),
  keep: 9999,
  onceFor: 0,
  reports: [],
} as const

function start(rules = 5) {
  const run = {}
  const state = machine.initial.draft(run)
  let index = 0
  const apply = (command: Command) =>
    machine.apply(state, command, { index: ++index, term: 1, run })[1]
  const take = (take: number, more = {}) =>
    (apply({ ...WORK, take, ...more }).value as ResultOf<'work'>).jobs
  apply({ type: 'upgrade', rules })
  return { state, apply, take, rows: () => state.tables.jobs.scan([]).length }
}

describe.each(['wait', 'allow'] as const)(
  'deleteSchedule with 1,500 jobs and overlap %s',
  (overlap) => {
    function deleted() {
      const world = start()
      const { apply, take } = world
      const fire = (count: number) => {
        apply(newSchedule(name, 'x', { every: 1000 }, 1, { overlap }))
        for (let at = 0; at < count; at++) apply({ type: 'runSchedule', name, schedule: 'x', at })
      }
      fire(1500)
      const reports = take(300).map(([id, fence]) => ({
        id,
        fence,
        ...(id % 2 ? { result: value } : { isFinal: true }),
      }))
      const fences = take(2, { reports }).map(([, fence]) => fence)
      apply({ type: 'add', name, jobs: [{ value }] })
      apply({ type: 'deleteSchedule', name, schedule: 'x', removeJobs: true })
      expect(apply({ type: 'renew', session: WORK.session }).value).toMatchObject({ held: [] })
      apply({ type: 'release', session: WORK.session, fences })
      fire(1)
      return world
    }

    it('removes a portion in each command, and shows none of the rest', () => {
      const { state, apply, rows } = deleted()
      expect(apply({ type: 'retry', name, id: 290 }).value).toBe(false)
      expect(apply({ type: 'remove', name, id: 1499 }).value).toBe(false)
      for (let ticks = 0, before = 1502; ticks < 8; ticks++) {
        expect(before - rows()).toBeLessThan(300)
        before = rows()
        expect([
          machine.query(state, { type: 'counts', name }),
          machine.query(state, { type: 'jobs', name, state: 'waiting', limit: 5 }),
          machine.query(state, { type: 'job', name, id: 1500 }),
        ]).toMatchObject([
          { waiting: 2, running: 0, done: 0, failed: 0 },
          [{ id: 1501 }, { id: 1502 }],
          { job: undefined },
        ])
        apply(tickOf(state, 10))
      }
      expect([rows(), state.tables.hiddenJobs.scan([])]).toEqual([2, []])
    })

    it('gives none of the rest to a worker', () => {
      const { take } = deleted()
      expect(Array.from({ length: 9 }, () => take(1).map(([id]) => id)).flat()).toEqual([
        1501, 1502,
      ])
    })

    it.each(['removeAll', 'deleteQueue'] as const)(
      'leaves the rest out of the count of %s',
      (type) => {
        const { apply } = deleted()
        const [first, second] = [1, 2].map(
          () => apply({ type, name, state: 'waiting' }).value as ResultOf<typeof type>,
        )
        expect([first!.hasMore, second!.hasMore, first!.count + second!.count]).toEqual([
          true,
          false,
          2,
        ])
      },
    )
  },
)

it('a tick removes about a portion of jobs, however many queues have some to expire', () => {
  const { state, apply, take, rows } = start()
  for (const name of 'abcd') {
    apply({ type: 'add', name, jobs: Array.from({ length: 500 }, () => ({ value })) })
    const reports = take(500, { name }).map(([id, fence]) => ({ id, fence, result: value }))
    take(0, { name, reports, retention: { keepFor: 100 } })
  }
  const left = Array.from({ length: 6 }, () => (apply(tickOf(state, 1000)), rows()))
  expect([...new Set(left)]).toEqual([2000, 1000, 0])
})

describe('the smallest heap', () => {
  const heap = (server: string, bytes: number, members = [...'ab']): Command => ({
    type: 'upgrade',
    rules: 5,
    heap: { server, bytes, members },
  })

  it.each<[string, Command]>([
    ['a schedule is deleted', { type: 'deleteSchedule', name, schedule: '0', removeJobs: false }],
    ['it has grown', heap('a', 1e6)],
    ['its server is removed', heap('b', 1e6, ['b'])],
  ])('refuses further schedules, also in a command, until %s', (_, remedy) => {
    const { apply } = start(4)
    const context = {
      index: 1,
      term: 1,
      callService: (_: string, it: unknown) => apply(it as Command),
    }
    const set = (i: number) => setSchedule(context, name, String(i), { every: 1000 }, 1)
    set(0)
    apply(heap('a', 42_000))
    apply(heap('b', 1e6))
    for (const i of [1, 2]) set(i)
    expect(() => set(3)).toThrow('delete schedules, or raise --max-old-space-size')
    for (const i of [0, 1, 2]) set(i)
    apply(remedy)
    set(3)
  })
})
