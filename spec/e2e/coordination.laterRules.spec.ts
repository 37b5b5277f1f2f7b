import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import * as engine from 'rxraft'
import * as today from 'rxraft/coordination'
import * as database from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { network } from 'rxraft/transport/memory'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { newSchedule } from '../../extensions/coordination/newSchedule.ts'
import { temporaryPath } from '../adapters/machine/support.ts'
import { randomHistory, sessionOf, tickOf, value } from '../extensions/coordination/commands.ts'
import { record } from '../extensions/coordination/world.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { released, type Release } from '../../tools/rig/released.ts'
import { itSampled } from '../support/releaseTier.ts'

const load = async <T>(source: string, release: Release) =>
  (await import(pathToFileURL(await released(source, release)).href)) as T
const NEW = { engine, parts: today }
const OLD = {
  engine: await load<typeof engine>('operators/engine/index.ts', '101af34'),
  parts: await load<typeof today>('coordination/index.ts', '101af34'),
}
const V03 = {
  engine: await load<typeof engine>('operators/main.ts', '620b42d'),
  parts: await load<typeof today>('coordination/index.ts', '620b42d'),
}
const V05 = {
  engine: await load<typeof engine>('node/main.ts', '0.5'),
  parts: await load<typeof today>('extensions/coordination/index.ts', '0.5'),
}
const V06 = await load<typeof today>('extensions/coordination/index.ts', '0.6')
const V07 = await load<typeof today>('extensions/coordination/index.ts', '0.7')
/** By the latest rules that each release has. */
const MACHINES = {
  1: OLD.parts.coordination.coordination,
  2: V03.parts.coordination.coordination,
  3: V05.parts.coordination.coordination,
  4: V06.coordination.coordination,
  5: V07.coordination.coordination,
}
const [machine, own] = [OLD.parts.coordination.coordination, today.coordination.coordination]
const codec = engine.msgpack<unknown>()
const bytesOf = (value: unknown) => Buffer.from(codec.encode(value)).toString('latin1')

itSampled(
  [
    [1, 1],
    [1, 2],
    [2, 3],
    [2, 4],
    [3, 5],
    [3, 6],
    [4, 7],
    [4, 8],
    [5, 9],
    [5, 10],
  ] as const,
  4,
)(
  "under the rules %i, today's commands give the bytes of their release: seed %i",
  ([rules, seed]) => {
    const machine = MACHINES[rules]
    let state = machine.initial
    for (const entry of randomHistory(seed, 1500, ...[100, 200, 300, 400, 500].slice(0, rules))) {
      const [next, result] = machine.apply(state, entry.command, entry)
      state = next
      expect(bytesOf(entry.result)).toBe(bytesOf(result))
      if (entry.index % 50 > 0) continue
      expect(bytesOf([...own.snapshot(entry.state)])).toBe(bytesOf([...machine.snapshot(state)]))
      expect(own.fingerprint(entry.state)).toBe(machine.fingerprint(state))
    }
  },
)

itSampled([3, 2, 1] as const, 3)('so does a backlog of timers: rules %i', (rules) => {
  const machine = MACHINES[rules]
  let [theirs, ours, index] = [machine.initial, own.initial, 0]
  const apply = (command: today.CoordinationCommand) => {
    const context = { index: ++index, term: 1 }
    const [old, now] = [machine.apply(theirs, command, context), own.apply(ours, command, context)]
    ;[theirs, ours] = [old[0], now[0]]
    expect(
      bytesOf([now[1], ...own.snapshot(ours)]) === bytesOf([old[1], ...machine.snapshot(theirs)]),
    ).toBe(true)
  }
  apply({ type: 'upgrade', rules })
  apply({
    type: 'add',
    name: 'news',
    jobs: Array.from({ length: 2100 }, () => ({ value, delay: 1 })),
  })
  apply({ type: 'add', name: 'sms', jobs: [{ value, delay: 2 }] })
  const limit = { type: 'limit', name: 'l', per: 1, max: 1, cost: 1 } as const
  const work = { type: 'work', name: 'news', session: sessionOf('s'), keep: 0, onceFor: 0 } as const
  for (let i = 0; i < 4; i++) {
    apply(limit)
    apply(tickOf(ours, 5))
    apply({ ...work, reports: [], take: 200 })
  }
})

it.each([1, 2, 3, 4, 5] as const)(
  'the rules %i refuse and ignore what their release does',
  (rules) => {
    const outcomeOf = (machine: typeof own, command: object) => {
      const context = { index: 1, term: 1 }
      const [state] = machine.apply(machine.initial, { type: 'upgrade', rules }, context)
      try {
        const [next, result] = machine.apply(state, command as today.CoordinationCommand, context)
        return bytesOf([result, ...machine.snapshot(next)])
      } catch (error) {
        return String(error)
      }
    }
    for (const command of [
      { type: 'removeByOnce', name: 'q', once: 'x' },
      { type: 'refund', name: 'l', per: 1, cost: 1, window: 1 },
      { type: 'add', name: 'q', jobs: [{ value, onceUntil: 7, replace: 7 }] },
      { type: 'add', name: 'q', jobs: [{ value, schedule: 's', due: 1 }] },
      { type: 'release', session: sessionOf('s'), fences: [], wantsRules: 4 },
      { type: 'release', session: sessionOf('s'), fences: [], wantsRules: 'x' },
      { type: 'setMaxRunning', name: 'q', maxRunning: 1 },
      newSchedule('q', 's', { every: 1000 }, 1, {}),
      { type: 'runSchedule', name: 'q', schedule: 's', at: 1 },
      { type: 'deleteSchedule', name: 'q', schedule: 's', removeJobs: false },
      { type: 'advanceSchedules', at: 1, advances: [] },
      { type: 'advanceSchedules', at: 1, advances: [[1, 1, 1, 1, true, 'x']] },
      { type: 'pause', name: 'q', isPaused: true, at: 'x' },
      newSchedule('q', 's', { every: 1000, immediately: true }, 1, {}),
      newSchedule('q', 's', '@daily', 1, { startAt: 1 }),
      { ...newSchedule('q', 's', '@daily', 1, { startAt: 1 }), type: 'setSchedule' },
    ])
      expect(outcomeOf(own, command)).toEqual(outcomeOf(MACHINES[rules], command))
  },
)

it.each([7, '', 'x'.repeat(2000)])('no rules refuse a trace that 101af34 ignores: %#', (trace) => {
  const context = { index: 1, term: 1 }
  const add = { type: 'add', name: 'q', jobs: [{ value, trace: trace as string }] } as const
  const [theirs] = machine.apply(machine.initial, { type: 'upgrade', rules: 1 }, context)
  for (const rules of [1, 2]) {
    const [ours] = own.apply(own.initial, { type: 'upgrade', rules }, context)
    const [[old], [now]] = [machine.apply(theirs, add, context), own.apply(ours, add, context)]
    expect(now.tables.jobs.get(['q', 1])).toEqual(old.tables.jobs.get(['q', 1]))
  }
})

type Node = engine.RaftNode<unknown, unknown, unknown, unknown>

function start(release: typeof NEW, path: string, isDatabase: boolean, options: object) {
  const { raft, combine } = release.engine
  const machine = isDatabase
    ? database.sqlite(path, release.parts.sqliteCoordination)
    : combine(release.parts.coordination)
  const storage = file(join(path, '..', 'log'))
  const node: Node = raft({ id: 'a', machine: machine as never, storage, log: false, ...options })
  const status = record(node.status$)
  node.connect()
  onTestFinished(() => node.stop())
  return { node, status, shop: release.parts.coordinate(node) }
}

async function rulesOf(node: Node): Promise<unknown> {
  const result = await node.apply(['coordination', { type: 'unschedule', name: '-' }])
  return (result as today.CoordinationResult).rules
}

it.each([
  ['log', /version 300000000000000[12]/],
  ['snapshot', /version 3000000000000001/],
  ['database', /format 4.*upgrade rxraft/],
])('after the second switch, 101af34 stops at the %s, and harms nothing', async (kind, refusal) => {
  const path = temporaryPath()
  const on = (release: typeof NEW) => start(release, path, kind === 'database', {})
  const first = on(OLD)
  await first.shop.queue('q').addOnce('kept', { once: 'x', delay: 3_600_000 })
  await first.node.stop()

  const { node } = on(NEW)
  await eventually(async () => (await rulesOf(node)) === 3)
  if (kind === 'snapshot') await lastValueFrom(node.snapshot())
  await node.stop()

  const rolledBack = on(OLD)
  await eventually(() => rolledBack.status.error !== undefined)
  expect(String(rolledBack.status.error)).toMatch(refusal)
  await rolledBack.node.stop()

  const again = on(NEW)
  expect(await again.shop.queue('q').get(1)).toMatchObject({ value: 'kept', state: 'delayed' })
  expect(again.status.values.at(-1)).toMatchObject({ machineVersion: kind === 'database' ? 1 : 0 })
})

it('servers of 101af34 apply the same beside new ones, can come back, and all switch with the last', async () => {
  const [members, net] = [[...'abc'], network()]
  const paths = members.map(temporaryPath)
  const on = (release: typeof NEW, i: number) =>
    start(release, paths[i]!, true, {
      id: members[i],
      members,
      transport: net.join(members[i]!),
      electionTimeout: [500, 1000],
    })
  const servers = members.map((_, i) => on(OLD, i))
  const exercise = async (i: number, isNew: boolean) => {
    const queue = servers[i]!.shop.queue('q')
    const worker = record(queue.work(() => Promise.reject(new Error('planned'))))
    const id = await queue.add(1, { delay: 5, attempts: 1, ...(isNew && { trace: 'a trace' }) })
    await expect(queue.result(id)).rejects.toThrow('planned')
    worker.stop()
    await queue.retry(id)
  }
  for (const [release, i, rules] of [
    [NEW, 0, 1],
    [NEW, 1, 1],
    [OLD, 0, 1],
    [NEW, 2, 1],
    [NEW, 0, 3],
  ] as const) {
    await servers[i]!.node.stop()
    const { node } = (servers[i] = on(release, i))
    await exercise(i, release === NEW)
    await eventually(async () => (await rulesOf(node)) === rules)
    expect(await firstValueFrom(node.verify())).toMatchObject({ isEqual: true })
  }
  expect(servers.map(({ status }) => [status.error, status.values.at(-1)!.difference])).toEqual(
    members.map(() => [undefined, undefined]),
  )
})

it('beside a server of 0.3 the later calls are refused without an effect, and work once it is upgraded', async () => {
  const [members, net] = [[...'ab'], network()]
  const paths = members.map(temporaryPath)
  const on = (release: typeof NEW, i: number) =>
    start(release, paths[i]!, false, { id: members[i], members, transport: net.join(members[i]!) })
  const [first, old] = [on(V03, 0), on(V03, 1)]
  await eventually(async () => (await rulesOf(old.node)) === 2)
  await first.node.stop()
  const { node, shop } = on(NEW, 0)
  const [queue, once] = [shop.queue('q'), 'x']
  await queue.add('first', { once })
  expect(await queue.get({ once })).toMatchObject({ value: 'first' })
  const early = await shop.limit('l', { per: 3_600_000, max: 9 })
  expect(early.resetAfter).toBe(3_600_000)

  const hasty = today.coordinate(node, { timeout: 300 }).queue('q')
  const isRefused = (call: () => Promise<unknown>) =>
    eventually(async () => (await call().then(String, String)).includes('upgrade every member'))
  await isRefused(() => hasty.add('second', { once, replace: true }))
  await isRefused(() => hasty.remove({ once }))
  expect(await queue.jobs('waiting')).toMatchObject([{ value: 'first' }])
  expect(await firstValueFrom(node.verify())).toMatchObject({ isEqual: true })

  await old.node.stop()
  on(NEW, 1)
  await queue.add('second', { once, replace: true })
  expect(await queue.jobs('waiting')).toMatchObject([{ value: 'second' }])
  expect([await queue.remove({ once }), await early.refund()]).toEqual([true, false])
})

const YEARLY = '0 3 1 7 *'

/** Its command sets a schedule only with today's release, and has no version that would stop 0.5. */
function applicationOf(release: typeof NEW, path: string, isDatabase: boolean) {
  const watch = (context: object): void => {
    if (release === NEW) today.setSchedule(context as engine.PartContext, 'q', 's', YEARLY, 1)
  }
  const app = isDatabase
    ? database.sqlite(path, { migrations: [], apply: (_, __, context) => watch(context) })
    : release.engine.defineMachine({
        initial: 0,
        commands: { watch: (count, _, context) => [count + 1, watch(context)] },
      })
  return release.engine.combine({ app: app as never, ...release.parts.coordination })
}

type Server = ReturnType<typeof start>

const FIRST_USES = {
  setSchedule: ({ shop }: Server) => shop.queue('q').setSchedule('s', YEARLY, 1),
  setMaxRunning: ({ shop }: Server) => shop.queue('q').setMaxRunning(1),
  'setSchedule in a command and its seal': async ({ node }: Server) => {
    await node.apply(['app', { type: 'watch' }])
    // The seal follows such a command, so only a later entry is behind it.
    await rulesOf(node)
  },
}

describe.each([
  ['log', /a later rxraft.*upgrade rxraft/],
  ['snapshot', /a later rxraft.*upgrade rxraft/],
  ['database', /format 6.*upgrade rxraft/],
])('back on the %s of an upgraded server, 0.5', (kind, refusal) => {
  async function upgradeAnd(use: (server: Server) => Promise<unknown>) {
    const path = temporaryPath()
    const on = (release: typeof NEW) =>
      start(release, path, false, { machine: applicationOf(release, path, kind === 'database') })
    const first = on(V05)
    await first.shop.queue('q').add('kept')
    await eventually(async () => (await rulesOf(first.node)) === 3)
    await first.node.stop()

    const upgraded = on(NEW)
    await upgraded.shop.queue('q').add('later')
    await use(upgraded)
    if (kind === 'snapshot') await lastValueFrom(upgraded.node.snapshot())
    await upgraded.node.stop()
    return on
  }
  const JOBS = [{ value: 'kept' }, { value: 'later' }]

  it('runs if schedules were only read', async () => {
    const on = await upgradeAnd(({ shop }) =>
      Promise.all([shop.queue('q').schedules(), shop.queue('q').getSchedule('s')]),
    )
    const { node, shop } = on(V05)
    expect(await shop.queue('q').jobs('waiting')).toMatchObject(JOBS)
    expect(await rulesOf(node)).toBe(3)
  })

  it.each(Object.entries(FIRST_USES))('stops after %s, and harms nothing', async (name, use) => {
    const on = await upgradeAnd(use)
    const rolledBack = on(V05)
    await expect(rulesOf(rolledBack.node)).rejects.toThrow()
    await eventually(() => rolledBack.status.error !== undefined)
    expect(String(rolledBack.status.error)).toMatch(refusal)
    await rolledBack.node.stop()

    const queue = on(NEW).shop.queue('q')
    expect(await queue.jobs('waiting')).toMatchObject(JOBS)
    expect(await queue.counts()).toMatchObject(
      name === 'setMaxRunning' ? { maxRunning: 1 } : { schedules: 1 },
    )
  })
})
