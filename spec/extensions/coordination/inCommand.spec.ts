import { createHash } from 'node:crypto'
import { firstValueFrom } from 'rxjs'
import { combine, raft, type PartContext, type RaftNode } from 'rxraft'
import {
  coordinate,
  coordination,
  deleteSchedule,
  enqueue,
  removeJob,
  setSchedule,
} from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { queueOf } from '../../../extensions/coordination/machine/transaction.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'

const CALLS = {
  setSchedule,
  deleteSchedule,
  removeJob,
  enqueue,
  fail: () => JSON.parse('') as unknown,
}
type Call = readonly [keyof typeof CALLS, ...unknown[]]

const run = (context: PartContext, calls: Call[]) =>
  calls.map(([name, ...rest]) =>
    (CALLS[name] as (...all: unknown[]) => unknown)(context, 'q', ...rest),
  )

const reducer = {
  initial: 0,
  apply: (_: number, calls: Call[], context: PartContext) => [0, run(context, calls)] as const,
}
const MACHINES = {
  'a reducer': () => reducer,
  'a reducer with a clock': () => ({ ...reducer, clock: true }),
  SQLite: () =>
    sqlite(temporaryPath(), {
      migrations: ['create table a (b)'],
      apply: (_, calls: Call[], context) => run(context, calls),
    }),
}

function start(app: unknown) {
  const machine = combine({ app: app as typeof reducer, ...coordination }, { main: 'app' })
  const node: RaftNode<unknown, unknown, unknown, unknown> = raft({
    id: 'a',
    machine,
    strict: true,
    log: false,
    storage: memory(),
  })
  node.connect()
  onTestFinished(() => node.stop())
  return { apply: (...calls: Call[]) => node.apply(calls), queue: coordinate(node).queue('q') }
}

describe.each(Object.entries(MACHINES))('a command of %s', (_, create) => {
  it('sets a schedule that fires, and deletes it with its jobs', async () => {
    const { apply, queue } = start(create())
    const before = Date.now()
    await apply(['setSchedule', 'x', { every: 100 }, 'ann'])
    expect((await queue.getSchedule('x'))!.next).toBeGreaterThan(before)
    const { value, result } = await firstValueFrom(queue.work(({ due }) => +due! % 100))
    expect([value, result]).toEqual(['ann', 0])
    expect(
      await apply(['deleteSchedule', 'x', { removeJobs: true }], ['deleteSchedule', 'x']),
    ).toEqual([true, false])
    expect([await queue.schedules(), await queue.counts()]).toMatchObject([
      [],
      { waiting: 0, running: 0, done: 0 },
    ])
  })

  it('sets a schedule that begins and ends later', async () => {
    const { apply, queue } = start(create())
    const [startAt, endAt] = [new Date('2200-01-01T12:00Z'), Date.UTC(2201, 0)]
    await apply(['setSchedule', 'x', '@daily', 1, { startAt, endAt }])
    expect(await queue.schedules()).toMatchObject([
      { startAt: +startAt, endAt, next: Date.UTC(2200, 0, 2) },
    ])
  })

  it('changes nothing if it throws', async () => {
    const { apply, queue } = start(create())
    await apply(['setSchedule', 'x', '@yearly', 1], ['enqueue', 1], ['enqueue', 2, { once: 'o' }])
    const calls: Call[] = [
      ['deleteSchedule', 'x'],
      ['removeJob', 1],
      ['removeJob', { once: 'o' }],
      ['setSchedule', 'y', '@yearly', 1],
    ]
    const look = async () => [await queue.schedules(), await queue.counts()]
    await expect(apply(...calls, ['fail'])).rejects.toThrow('JSON')
    expect(await look()).toMatchObject([[{ name: 'x' }], { waiting: 2 }])
    expect(await apply(...calls)).toEqual([true, true, true, undefined])
    expect(await look()).toMatchObject([[{ name: 'y' }], { waiting: 0 }])
  })

  it('sets schedules that pages list once each', async () => {
    const { apply, queue } = start(create())
    const names = ['a', 'a b', 'a"', 'a\0', 'ab', '~', '😀']
    await apply(...names.map((name): Call => ['setSchedule', name, '@yearly', 1]))
    const listed: string[] = []
    for (let i = 0; i < 9; i++)
      listed.push(
        ...(await queue.schedules({ after: listed.at(-1) ?? null, limit: 1 })).map(
          ({ name }) => name,
        ),
      )
    expect(listed.sort()).toEqual(names.sort())
  })
})

it.each<[RegExp, ...unknown[]]>([
  [/expression.*61/, 'x', '61 * * * *', 1],
  [/no day that exists/, 'x', '0 0 30 2 *', 1],
  [/runAt/, 'x', '2030-01-01T00:00:00', 1],
  [/five or six fields/, 'x', 'daily', 1],
  [/five or six fields/, 'x', '0 0 0 1 1 * 2020', 1],
  [/timeZone.*BST/, 'x', '0 3 * * *', 1, { timeZone: 'BST' }],
  [/timeZone.*IANA/, 'x', '0 3 * * *', 1, { timeZone: 'Europe/Berln' }],
  [/timeZone.*cron expression/, 'x', { every: 1000 }, 1, { timeZone: 'Europe/Berlin' }],
  [/every.*milliseconds from 100/, 'x', { every: 30 }, 1],
  [/every.*milliseconds/, 'x', { every: '1000' }, 1],
  [/when.*every/, 'x', 1000, 1],
  [/when.*every/, 'x', { every: 1000, offset: 1 }, 1],
  [/name.*1 to 1024/, '', '@daily', 1],
  [/at most 16384 bytes/, 'x', '@daily', new Uint8Array(17_000)],
  [/startAt.*valid Date/, 'x', '@daily', 1, { startAt: '2030-01-01' }],
  [/startAt.*valid Date/, 'x', '@daily', 1, { startAt: null }],
  [/endAt.*whole milliseconds/, 'x', '@daily', 1, { endAt: -1 }],
  [/endAt.*no earlier than startAt/, 'x', '@daily', 1, { startAt: 2, endAt: 1 }],
  [/overlap/, 'x', '@daily', 1, { overlap: 'never' }],
])('a command and a queue refuse the same, with the reason %s', async (reason, ...given) => {
  const { apply, queue } = start(reducer)
  await expect(apply(['setSchedule', ...given])).rejects.toThrow(reason)
  await expect(queue.setSchedule(...(given as [string, string, unknown]))).rejects.toThrow(reason)
  expect(await queue.schedules()).toEqual([])
})

function contextWith(schedules: number): PartContext {
  const machine = coordination.coordination
  const context = { index: 1, term: 1, run: {} }
  const state = machine.initial.draft(context.run)
  state.tables.queues.set(['q'], { ...queueOf(state.tables, 'q'), schedules })
  return {
    ...context,
    callService: (_, command) => machine.apply(state, command as never, context)[1],
  }
}

it('a queue with a million schedules takes no further one, but a change', () => {
  const context = contextWith(999_999)
  for (const when of ['@daily', '@weekly']) setSchedule(context, 'q', 'x', when, 1)
  expect(() => setSchedule(context, 'q', 'y', '@daily', 1)).toThrow('at most 1000000')
})

it.each([
  'Europe/Kyiv',
  'Europe/Kiev',
  'asia/calcutta',
  'America/Argentina/Salta',
  'Etc/GMT+5',
  'America/Coyhaique',
])('a command accepts the zone %s, whether or not this runtime has it', (timeZone) =>
  expect(() => setSchedule(contextWith(0), 'q', 'x', '@daily', 1, { timeZone })).not.toThrow(),
)

it('commands accept the same expressions as in 0.6, so an update of croner changes no replay', () => {
  const parts =
    '* ? 0 1 7 8 13 31 32 60 -1 1-5 5-1 */5 */0 */90 0/5 /5 1,2 1, L LW 5L 15W 1#1 1#6 +1 mon JAN x'.split(
      ' ',
    )
  const [random, context] = [seeded(1), contextWith(0)]
  const field = () => (random() < 0.7 ? '*' : parts[Math.floor(random() * parts.length)])
  const outcomes = Array.from({ length: 2000 }, (_, i) => {
    try {
      return setSchedule(context, 'q', 'x', Array.from({ length: 5 + (i % 2) }, field).join(' '), 1)
    } catch (error) {
      return String(error)
    }
  })
  expect(createHash('sha256').update(outcomes.join()).digest('hex').slice(0, 16)).toBe(
    '9299ea0987d64421',
  )
})
