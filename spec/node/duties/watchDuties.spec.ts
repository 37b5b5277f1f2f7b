import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { lastValueFrom, noop } from 'rxjs'
import { combine, raft } from 'rxraft'
import { coordinate, coordination, sqliteCoordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { newSchedule } from '../../../extensions/coordination/newSchedule.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { loadRelease } from '../../extensions/admin/support.ts'
import * as NEW from '../../extensions/admin/release.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { positionsOf } from '../../support/positions.ts'

const OLD = await loadRelease('0.7')
const MINUTE = 60_000

const app = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const }

/** Three servers with slow heartbeats, of which `a` leads. `old` names those of release 0.7. */
function createWorld(old = '', snapshotEntries = 20) {
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  const warnings: string[] = []
  const start = (ids: string): void => {
    for (const id of ids) {
      const { engine, parts } = old.includes(id) ? OLD : NEW
      if (old.includes(id)) servers.releases.set(id, engine.raft)
      servers.restart(id, {
        members: [...'abc'],
        machine: engine.combine({ app, ...parts.coordination }, { main: 'app' }),
        ...{ electionTimeout: [3_000, 6_000], heartbeat: 1_000, shortcuts: true, snapshotEntries },
        random: () => 'abc'.indexOf(id) / 3,
        log: ({ code }) => /-(unused|overdue)/.test(code) && warnings.push(`${id} ${code}`),
      })
    }
    servers.pass(10_000)
  }
  start('abc')
  return { servers, warnings, start }
}

type World = ReturnType<typeof createWorld>

const consume = ({ servers }: World, id: string) =>
  servers.node(id).consume('mailer', noop).subscribe()

async function removeConsumer(world: World): Promise<void> {
  const { servers, start } = world
  consume(world, 'a')
  servers.pass(2_000)
  start('abc')
  for (let i = 0; i < 30; i++) await servers.settle(servers.node('a').apply(1))
}

async function leaveSchedule({ servers, start }: World, every = MINUTE): Promise<void> {
  await servers.settle(coordinate(servers.node('a')).queue('q').setSchedule('x', { every }, 1))
  start('abc')
}

const coordinateOn = ({ servers }: World, id: string) => coordinate(servers.node(id))

describe.each([
  ['consumer-unused', removeConsumer, consume],
  ['schedule-overdue', leaveSchedule, coordinateOn],
])('the leader logs %s', (code, leave, run) => {
  it.each<[string, number, string, (world: World) => unknown]>([
    ['once if no server runs the work', 1, '', noop],
    ['not if the leader runs it', 0, '', (it) => run(it, 'a')],
    ['not if only a follower runs it', 0, '', (it) => run(it, 'c')],
    ['not if that follower is down', 0, '', (it) => (run(it, 'c'), it.servers.crash('c'))],
    ['not if it starts late', 0, '', (it) => (it.servers.pass(4 * MINUTE), run(it, 'c'))],
    ['not beside a server of 0.7, which may run it', 0, 'c', noop],
    [
      'not after a long outage',
      0,
      '',
      (it) => {
        for (const id of 'abc') it.servers.crash(id)
        it.servers.pass(600 * MINUTE)
        it.start('abc')
        it.servers.pass(2 * MINUTE)
        run(it, 'a')
      },
    ],
    [
      'not in deploys that each start it late',
      0,
      '',
      (it) => {
        for (let i = 0; i < 3; i++) {
          it.start('c')
          it.servers.pass(3 * MINUTE)
          run(it, 'c')
          it.servers.pass(MINUTE)
        }
      },
    ],
  ])('%s', async (_, count, old, act) => {
    const world = createWorld(old)
    await leave(world)
    act(world)
    world.servers.pass(12 * MINUTE)
    expect(world.warnings).toEqual(Array(count).fill(`a ${code}`))
  })
})

it.each<[string, (world: World) => Promise<unknown>]>([
  ['a consumer that delays no snapshot', removeConsumer],
  ['a schedule that is not due', (world) => leaveSchedule(world, 600 * MINUTE)],
  [
    'a schedule from a command that starts later',
    async (world) => {
      const { node, settle } = world.servers
      const [when, options] = [{ every: MINUTE }, { startAt: new Date('2200-01-01') }]
      await settle(coordinateOn(world, 'a').queue('q').setSchedule('planned', when, 1, options))
      world.start('abc')
      const schedule = { ...newSchedule('q', 'x', when, 1, options), after: 1 }
      await settle(node('a').apply(['coordination', schedule]))
    },
  ],
  [
    'a schedule of a paused queue',
    async (world) => {
      await leaveSchedule(world)
      await world.servers.settle(coordinateOn(world, 'c').queue('q').pause())
    },
  ],
])('%s causes no warning', async (_, prepare) => {
  const world = createWorld('', 10_000)
  await prepare(world)
  world.servers.pass(12 * MINUTE)
  expect(world.warnings).toEqual([])
})

it.each([
  ['this release', ''],
  ['0.7', 'a'],
])('a follower forgets a consumer through a leader of %s', async (_, old) => {
  const world = createWorld(old)
  const { node, settle } = world.servers
  await removeConsumer(world)
  expect(positionsOf(node('a'))).toHaveProperty('mailer')
  for (const name of ['unknown', 'mailer'])
    await settle(lastValueFrom(node('b').forgetConsumer(name)))
  world.servers.pass(100)
  expect([positionsOf(node('a')), positionsOf(node('b'))]).toEqual([{}, {}])
})

it.each<[string, (path: string) => object]>([
  ['in memory', () => combine(coordination)],
  ['in a database of its own', (path) => sqlite(path, sqliteCoordination)],
  [
    'beside a database',
    (path) => combine({ app: sqlite(path, { migrations: [], apply: noop }), ...coordination }),
  ],
])('a lone server in real time warns of an overdue schedule %s', async (_, machineAt) => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const timeout = AbortSignal.timeout.bind(AbortSignal)
  const spy = vi
    .spyOn(AbortSignal, 'timeout')
    .mockImplementation((ms) => timeout(ms === MINUTE ? 20 : ms))
  onTestFinished(() => spy.mockRestore())
  const codes: string[] = []
  const machine = machineAt(join(directory, 'a.db')) as typeof app
  const node = raft({ id: 'a', machine, storage: memory(), log: ({ code }) => codes.push(code) })
  node.connect()
  onTestFinished(() => node.stop())
  const schedule = { ...newSchedule('q', 'x', { every: MINUTE }, 1, {}), after: 1 }
  for (const command of [{ type: 'upgrade', rules: 4 }, schedule])
    await node.apply(['coordination', command] as never)
  await eventually(() => codes.find((code) => code === 'schedule-overdue'), 'the warning')
})
