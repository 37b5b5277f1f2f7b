import { filter, firstValueFrom } from 'rxjs'
import { checkReplicaOptions, replica } from 'rxraft/replica'
import { expect, it } from 'vitest'
import { bootstrapOf } from '../../../extensions/replica/bootstrapOption.ts'
import { counter as machine, kept, newDirectory, places } from './support.ts'

const PAST = '2020-05-04T15:00Z'
const FUTURE = new Date('2999-05-04T15:00Z')

it.each([
  [FUTURE, 5, 5],
  [String(FUTURE), 5, 5],
  [FUTURE.toUTCString(), 5, 5],
  ['2999-05-04T00:30+02:00', 5, 5],
  ['2999-05-04', 5, 5],
  [PAST, false, false],
  [undefined, false, 5],
  ['', false, 5],
  [FUTURE.toISOString(), 5, 5],
  ['2999-05-04 15:00:00 -0500', 5, 5],
])('`bootstrap.until` %j counts as %s with `discover`, and as %s without', (until, ...expected) => {
  const given = ['peers:7001', undefined].map((discover) => ({
    discover,
    voters: 5,
    bootstrap: { until },
  }))
  expect(given.map((options) => bootstrapOf(options).bootstrap)).toEqual(expected)
})

const check = (bootstrap: unknown) => () =>
  checkReplicaOptions({ machine, directory: 'unused', bootstrap: bootstrap as never })

it.each([
  '2099-05-04T15:00',
  '2099-05-04 15:00:00.000',
  '3',
  'false',
  'deploy 2099',
  '04.05.2099',
  '2099-02-30',
  '2099-13-01',
  '2099-05-04T25:00Z',
  3600,
  null,
  new Date(NaN),
])('`bootstrap.until` refuses %j', (until) =>
  expect(check({ until })).toThrow(/^bootstrap.until is .*a Date, or its text/),
)

it.each([{}, { untill: PAST }, { until: PAST, count: 3 }, PAST, FUTURE, null])(
  '`bootstrap` refuses %j',
  (bootstrap) => expect(check(bootstrap)).toThrow('{ until: DATE }'),
)

it.each([undefined, { until: undefined }])(
  'an empty replica with `discover` and the `bootstrap` %j waits, and says what to set',
  async (bootstrap) => {
    const [place] = await places(1)
    const node = await kept(replica({ ...place!, machine, voters: 1, bootstrap }))
    const waiting = await firstValueFrom(
      node.waiting$.pipe(filter((it) => it?.remedy.includes("`bootstrap: { until: '") === true)),
    )
    expect(waiting!.message).toContain('`bootstrap.until` (not set)')
  },
)

it('with `sameHost`, a cluster begins only before `bootstrap.until`, and goes on after it', async () => {
  const options = { machine, directory: newDirectory(), sameHost: true, log: false as const }
  const start = (until: Date | string) => kept(replica({ ...options, bootstrap: { until } }))
  await expect(start(PAST)).rejects.toThrow('in the future for the first start')
  const first = await start(FUTURE)
  await first.apply(1)
  await first.leave()
  expect(await (await start(PAST)).apply(1)).toBe(2)
})
