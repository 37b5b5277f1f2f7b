// @module-tag long
import { describe, expect, it } from 'vitest'
import { RELEASE, releaseUnless } from '../../support/releaseTier.ts'
import { Mailroom, type Setup } from './mailroom.ts'
import { collect, upTo } from './support.ts'
import { libraryOf } from '../../../tools/rig/released.ts'
import { inVirtualTime } from '../../support/oldClusters.ts'

type Events = (room: Mailroom) => unknown
type Row = readonly [title: string, events: Events, setup?: Setup]

const times =
  (count: number, events: Events): Events =>
  async (room) => {
    for (let i = 0; i < count; i++) await events(room)
  }

const transfer: Events = (room) => room.transfer()
const crash: Events = (room) => room.crash()
const crashAll: Events = (room) => room.crash(room.servers.ids)
const elect: Events = (room) => (room.isolate(), room.heal())
const redeploy: Events = (room) => room.redeploy()

const deploy: Events = async (room) => {
  for (const id of room.servers.ids) await room.redeploy(id)
}

function snapshotAll(room: Mailroom): void {
  for (const id of room.servers.ids) collect(room.servers.node(id).snapshot())
  room.pass()
}

const WITHOUT_DEATH: readonly Row[] = [
  ['two transfers', times(2, transfer)],
  ['three transfers, back to the first leader', times(3, transfer)],
  [
    'twelve transfers in quick succession',
    async (room) => (await times(12, () => room.transfer(0))(room), room.pass()),
  ],
  ['three elections by partition', times(3, elect)],
  ['a rolling deploy', deploy],
  ['four graceful stops of the leader', times(4, redeploy)],
  ['graceful stops of a single server', times(3, redeploy), { ids: ['a'] }],
  [
    'graceful stops with a snapshot',
    times(4, (room) => room.redeploy(room.leader, { snapshot: true })),
  ],
  [
    'new subscriptions between transfers',
    times(3, (room) => (room.unsubscribe(), room.subscribe(), room.transfer())),
  ],
  [
    'transfers without a subscription',
    (room) => (room.unsubscribe(), room.transfer(), room.transfer(), room.subscribe()),
  ],
  [
    'crashes of followers between transfers',
    times(
      3,
      (room) => (room.crash([room.servers.ids.find((id) => id !== room.leader)!]), room.transfer()),
    ),
  ],
]

const UNRELATED_DEATHS: readonly Row[] = [
  ['two crashes of the leader', times(2, crash)],
  ['six crashes of the leader', times(6, crash)],
  ['three crashes of all servers', times(3, crashAll)],
  ['crashes and restarts from a snapshot', times(2, (room) => (snapshotAll(room), crashAll(room)))],
  ['two leaders that stay cut off', isolateTwo, { ids: ['a', 'b', 'c', 'd', 'e'] }],
]

function isolateTwo(room: Mailroom): void {
  const { leader: first, servers } = room
  room.isolate()
  const { leader: second } = room
  servers.partition([[first], [second], servers.ids.filter((id) => id !== first && id !== second)])
  room.pass(3_000)
}

/** 32 commits one by one, and the first 1,024 in groups of 32. */
const SEARCH = 32 + 31 + 1

describe.each([
  ['a reducer', false],
  ['a database', true],
])('the backlog of a consumer, with %s,', (_, isDurable) => {
  async function roundTripsAfter([, events, setup]: Row, backlog: number) {
    const room = new Mailroom({ ...setup, isDurable })
    room.write(backlog)
    await events(room)
    const roundTrips = room.drain()
    expect([...room.sent]).toEqual(upTo(backlog))
    return roundTrips
  }

  for (const [i, row] of WITHOUT_DEATH.entries())
    it(
      `drains without a round trip after ${row[0]}`,
      releaseUnless(isDurable ? i === 4 : i % 3 === 0),
      async () => {
        expect(await roundTripsAfter(row, 100)).toBe(0)
      },
    )

  for (const [i, row] of UNRELATED_DEATHS.entries())
    it(
      `costs a bounded search after ${row[0]}`,
      releaseUnless(i === (isDurable ? 3 : 0)),
      async () => {
        expect(await roundTripsAfter(row, 1_500)).toBeLessThanOrEqual(SEARCH)
      },
    )
})

describe('the backlog of a consumer', () => {
  it('costs one round trip for 32 commits after one crash', () => {
    const room = new Mailroom()
    room.write(320)
    room.crash()
    expect([room.drain(), room.sent.size]).toEqual([9, 320])
  })

  it('drains at the speed of a slow receiver during a rolling deploy', RELEASE, async () => {
    const room = new Mailroom()
    room.write(1_500)
    room.receiver = 'slow'
    await times(4, redeploy)(room)
    expect(room.sent.size).toBeLessThan(1_500)
    // A change of the leader can take as long as a round trip.
    expect(room.roundTrips + room.drain('slow')).toBeLessThanOrEqual(4)
    expect([...room.sent]).toEqual(upTo(1_500))
  })

  it.each([
    ['one by one', 2_000, 'slow'],
    ['in groups', 8_000, 'up'],
  ] as const)('is not searched %s again after a transfer', (_, ms, receiver) => {
    const room = new Mailroom()
    room.write(1_800)
    room.crash()
    room.crash()
    room.receiver = 'slow'
    room.pass(ms)
    room.receiver = 'down'
    room.transfer()
    expect(room.sent.size).toBeLessThan(1_700)
    expect([room.drain(receiver), room.sent.size]).toEqual([0, 1_800])
  })

  it('costs a bounded search after a restore, and only once', RELEASE, async () => {
    const room = new Mailroom()
    room.write(1_500)
    await room.restore()
    room.receiver = 'slow'
    room.pass(7_000)
    expect(room.roundTrips).toBeLessThanOrEqual(SEARCH)
    room.receiver = 'down'
    await times(2, transfer)(room)
    expect(room.sent.size).toBeLessThan(1_400)
    expect([room.drain(), room.sent.size]).toEqual([0, 1_500])
  })
})

/** Lets the poison do its work, and then gives it up as the manual says. */
function expectPause(room: Mailroom, mails: number, deaths = 5): void {
  const poison = room.poison!
  const status = () => room.node.consumerStatus()[0]!
  room.receiver = 'up'
  for (let before = -1; room.deaths > before && room.deaths < 10; room.pass(5_000))
    before = room.deaths
  expect(room.deaths).toBeLessThanOrEqual(deaths)
  expect([...room.sent]).toEqual(upTo(poison - 1))
  const statuses = room.servers.ids.map((id) => room.servers.node(id).consumerStatus()[0])
  expect(statuses).toEqual(statuses.map(() => ({ ...status(), state: 'paused' })))
  collect(
    room.node.resumeConsumer('mailer', { skip: (status() as { blockedAt: number }).blockedAt }),
  )
  room.pass(3_000)
  expect([...room.sent]).toEqual(upTo(mails).filter((mail) => mail !== poison))
}

describe('a commit that ends the process pauses its consumer after five deaths at most, and no other does', () => {
  for (const poison of [1, 2, 32, 33, 34, 64, 65, 700, 1_024])
    it(`as number ${poison} of a burst`, releaseUnless([33, 1_024].includes(poison)), () => {
      const room = new Mailroom()
      Object.assign(room, { poison, receiver: 'up' })
      room.write(poison + 40)
      expectPause(room, poison + 40)
    })

  const BEFORE: readonly Row[] = [
    ['transfers', times(3, transfer)],
    ['a rolling deploy of a database', deploy, { isDurable: true }],
    ['unrelated crashes', times(3, crash)],
    ['graceful stops of a single server', times(2, redeploy), { ids: ['a'] }],
    ['a restore', (room) => room.restore()],
  ]
  for (const [i, [title, events, setup]] of BEFORE.entries())
    it(`in a backlog that has waited through ${title}`, releaseUnless(i === 1), async () => {
      const room = new Mailroom(setup)
      room.poison = 90
      room.write(100)
      await events(room)
      expectPause(room, 100)
    })

  const BETWEEN: readonly Row[] = [
    ['a transfer', transfer],
    ['an election', elect],
    ['a rolling deploy', deploy],
    ['a new subscription', (room) => (room.unsubscribe(), room.pass(), room.subscribe())],
    ['snapshots', snapshotAll, { isDurable: true }],
  ]
  for (const [i, [title, events, setup]] of BETWEEN.entries())
    it(`with ${title} after each death`, releaseUnless(i === 0), async () => {
      const room = new Mailroom(setup)
      room.poison = 90
      room.onDeath = () => (room.receiver = 'down')
      room.write(100)
      for (let round = 0; round < 6; round++) {
        room.receiver = 'up'
        room.pass(4_000)
        await events(room)
      }
      expectPause(room, 100)
    })

  it.each([0, 5, 10, 15, 20].flatMap((before) => [5, 15, 25].map((gap) => [before, gap])))(
    'if its subscription ends %i ms after a watched attempt, and begins again %i ms later',
    (before, gap) => {
      const room = new Mailroom()
      room.write(1)
      room.crash()
      room.crash()
      Object.assign(room, { poison: 2, receiver: 'up' })
      while (room.sent.size === 0) room.pass(1)
      room.pass(before)
      room.write(1, 5)
      room.unsubscribe()
      room.pass(gap)
      room.subscribe()
      expectPause(room, 2)
    },
  )

  it('if each death takes all servers with it', () => {
    const room = new Mailroom()
    const { servers } = room
    room.poison = 90
    room.onDeath = () => {
      servers.ids.forEach(servers.crash)
      servers.clock.schedule(() => servers.ids.forEach(servers.start), 50)
    }
    room.write(100)
    expectPause(room, 100)
  })

  it('or after six, behind thousands of commits that took no time', () => {
    const room = new Mailroom()
    room.poison = 3_500
    room.write(3_600)
    expectPause(room, 3_600, 6)
  })
})

describe('beside servers of 0.9', RELEASE, () => {
  const mixed = async (ids: string) => {
    const old = inVirtualTime(await libraryOf())
    return new Mailroom({ releases: Object.fromEntries([...ids].map((id) => [id, old])) })
  }

  it.each(['a', 'b', 'ac', 'bc'])(
    'a deadly commit pauses its consumer on all, if %s are old',
    async (ids) => {
      const room = await mixed(ids)
      room.poison = 90
      room.write(100)
      expectPause(room, 100, 6)
    },
  )

  it('all servers have the same positions after transfers', async () => {
    const room = await mixed('ac')
    room.write(100)
    await times(4, transfer)(room)
    room.drain()
    room.pass()
    const statuses = room.servers.ids.map((id) => room.servers.node(id).consumerStatus())
    expect(statuses).toEqual(statuses.map(() => [{ ...statuses[0]![0], lag: 0 }]))
    expect([...room.sent]).toEqual(upTo(100))
  })

  it('the deploy that replaces them costs a bounded search', async () => {
    const room = await mixed('abc')
    room.write(1_500)
    await deploy(room)
    expect(room.drain()).toBeLessThanOrEqual(SEARCH)
    expect([...room.sent]).toEqual(upTo(1_500))
  })
})
