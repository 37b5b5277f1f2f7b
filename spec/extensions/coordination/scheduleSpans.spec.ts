import type { StoredScheduleOptions as Options, When } from 'rxraft/coordination'
import { expect, it } from 'vitest'
import { createWorld } from './world.ts'

const EVERY = { every: 1000 }
const AT_ONCE = { every: 1000, immediately: true }

function setUp(options?: Parameters<typeof createWorld>[0]) {
  const world = createWorld(options)
  const { on, settle, pass, now } = world
  const queue = () => on('b').queue('q')
  return {
    ...world,
    until: (time: number) => pass(time - now()),
    set: (when: When, options: Options) =>
      settle(queue().setSchedule('x', when, 1, { overlap: 'allow', missed: 'all', ...options })),
    get: async () => (await settle(queue().getSchedule('x')))!,
    times: async () => (await settle(queue().jobs('waiting'))).map(({ due }) => due),
  }
}

it.each<[When, Options, number[]]>([
  [EVERY, { startAt: new Date(2000), endAt: new Date(4000) }, [2000, 3000, 4000]],
  ['* * * * * *', { startAt: 2000, endAt: 4000 }, [2000, 3000, 4000]],
  ['* * * * * *', { startAt: 2001, endAt: 3999, timeZone: 'Asia/Tokyo' }, [3000]],
  [EVERY, { startAt: 0, endAt: 2500 }, [1000, 2000]],
  [AT_ONCE, { startAt: 2300, endAt: 4000 }, [2300, 3300]],
  [AT_ONCE, { endAt: 100 }, []],
  [EVERY, { startAt: 2100, endAt: 2900 }, []],
])('the schedule %j with %j fires at %j, and then stays', async (when, options, expected) => {
  const { set, get, times, until } = setUp()
  await set(when, options)
  expect((await get()).next).toBe(expected[0])
  until(5500)
  expect(await times()).toEqual(expected)
  expect(await get()).toMatchObject({ endAt: Number(options.endAt), next: undefined })
})

it.each<[string, When, Options, Options, number[]]>([
  [
    'a later end',
    AT_ONCE,
    { startAt: 1300, endAt: 3500 },
    { startAt: 1300, endAt: 4500 },
    [1300, 2300, 3300, 4300],
  ],
  [
    'an end before its next time',
    AT_ONCE,
    { startAt: 1300 },
    { startAt: 1300, endAt: 3000 },
    [1300, 2300],
  ],
  ['no bounds', AT_ONCE, { startAt: 1300, endAt: 3500 }, {}, [1300, 2300, 3300, 4300, 5300]],
  ['an earlier start', EVERY, { startAt: 1e9 }, { startAt: 4000 }, [4000, 5000]],
  ['a later start', EVERY, {}, { startAt: 5000 }, [1000, 2000, 5000]],
  ['a new end after its end', EVERY, { endAt: 1000 }, { endAt: 4000 }, [1000, 3000, 4000]],
])(
  'a schedule that gets %s repeats and skips no time',
  async (_, when, first, second, expected) => {
    const { set, times, until } = setUp()
    await set(when, first)
    until(2500)
    await set(when, second)
    until(5500)
    expect(await times()).toEqual(expected)
  },
)

it.each([
  ['all', [2000, 3000, 4000], undefined],
  ['once', [4000], 2],
  ['skip', [], 3],
] as const)(
  'missed: %s covers only the times within the bounds, after a restart from snapshots',
  async (missed, expected, dropped) => {
    const world = setUp({ snapshotEntries: 1, snapshotTailBytes: 0 })
    const { set, get, times, until, crash, restart, on } = world
    await set(EVERY, { startAt: 2000, endAt: 4000, missed, missedAfter: 100 })
    until(1000)
    for (const id of 'abc') crash(id)
    until(20_000)
    for (const id of 'abc') restart(id)
    for (const id of 'abc') on(id)
    until(22_000)
    expect([await times(), (await get()).dropped?.missed]).toEqual([expected, dropped])
  },
)

it('runAt on a schedule points to startAt', async () => {
  await expect(setUp().set(EVERY, { runAt: new Date(5000) } as Options)).rejects.toThrow(
    'write startAt',
  )
})
