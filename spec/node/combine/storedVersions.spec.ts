import { buffer } from 'node:stream/consumers'
import { combine, restoreCluster, type PartRenumbered } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { describe, expect, it } from 'vitest'
import type { AnyOptions } from '../../../node/combine/types.ts'
import type { Release } from '../../../tools/rig/released.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { Servers, type Options } from '../../docs/remedies/servers.ts'
import { oldLibrary } from '../../e2e/oldSqlite.ts'
import { pasted, release, till } from './releases.ts'

const COPIED = { since: { tips: 1 }, upgrades: { till: [2] } }
const RIGHT = { since: { tips: 2 }, upgrades: { till: [1] } }

interface Shape {
  readonly first: (version: number) => object
  readonly next: (options: AnyOptions) => object
  readonly call: (value: unknown) => unknown
}

const PART: Shape = {
  first: (till) => release({ till }),
  next: (options) => release({ till: 1, tips: 0 }, options),
  call: (value) => ['till', value],
}

const SHAPES: Record<string, Shape> = {
  'a part': PART,
  'a reducer that ran alone': {
    first: till,
    next: (options) => PART.next({ ...options, main: 'till' }),
    call: (value) => value,
  },
  'a nested part': {
    first: (version) => release({ shop: PART.first(version) }),
    next: (options) => release({ shop: PART.next(options) }),
    call: (value) => ['shop', PART.call(value)],
  },
}

async function deploy(s: Servers, ids: string, machine: object, options?: Options): Promise<void> {
  s.start(ids, { machine, snapshotTailBytes: 0, ...options })
  for (const id of ids) await s.done(s.node(id).ready())
}

/** Pays 5 euros, and upgrades them to 500 cents. */
async function inCents({ first, call }: Shape, s = new Servers('a'), ids = s.members) {
  await deploy(s, ids, first(0))
  await s.apply('a', call(5))
  await deploy(s, ids, first(1))
  const follower = [...ids].find((id) => s.status(id).role !== 'leader')
  await s.done(s.node(follower ?? 'a').upgrade(1))
  return s
}

async function snapshot(s: Servers, ids = s.members): Promise<Servers> {
  for (const id of ids) await s.done(s.node(id).snapshot())
  return s
}

function refusal(s: Servers, id: string, machine: object): Promise<PartRenumbered> {
  s.start(id, { machine })
  return s.stopsWith(id, 'part-renumbered')
}

/** The last server refuses the copied line. All get the advised one, and keep their cents. */
async function expectOneUpgrade(s: Servers, { next, call }: Shape, ids = s.members): Promise<void> {
  const { message } = await refusal(s, ids.at(-1)!, next(COPIED))
  expect(pasted(message)).toEqual(RIGHT)
  await deploy(s, ids, next(pasted(message)))
  expect(await s.done(s.node('a').upgrade())).toBe(2)
  for (const id of ids) expect(await s.read(id, call(null))).toBe(500)
}

async function restored(s: Servers, id = 'a', isReal = false): Promise<Servers> {
  const storage = memory()
  await restoreCluster(storage, { id: 'a', backup: await s.done(buffer(s.node(id).backup())) })
  return new Servers('a', () => ({ storage }), isReal)
}

const WAYS: Record<string, (shape: Shape) => Promise<Servers>> = {
  'its log': inCents,
  'its snapshot': async (shape) => snapshot(await inCents(shape)),
  'a backup': async (shape) => restored(await inCents(shape)),
  "a follower's backup": async (shape) => restored(await inCents(shape, new Servers()), 'b'),
  'a log that began with that version': async ({ first, call }) => {
    const s = new Servers('a')
    await deploy(s, 'a', first(1))
    await s.apply('a', call(5))
    return s
  },
}

describe.each(Object.entries(SHAPES))('the upgrade of %s runs once', (_, shape) => {
  it.each(shape === PART ? Object.keys(WAYS) : ['its log', 'a backup'])(
    'on a server that starts from %s',
    async (way) => {
      await expectOneUpgrade(await WAYS[way]!(shape), shape)
    },
  )

  it.each(['log', 'snapshot'])("on a new server that gets the leader's %s", async (way) => {
    const s = await inCents(shape)
    if (way === 'snapshot') await snapshot(s)
    await s.change({ learners: ['b'] })
    await expectOneUpgrade(s, shape, 'ab')
  })
})

it('a used number would skip an upgrade, and the advice fits all later versions too', async () => {
  const s = await inCents(PART)
  await deploy(s, 'a', release({ till: 2 }))
  await s.done(s.node('a').upgrade())
  const parts = { till: 2, tips: 1 }
  const { message } = await refusal(
    s,
    'a',
    release(parts, { upgrades: { till: [1, 2], tips: [1] } }),
  )
  expect(message).toMatch(/"tips" had its version 0 .* would be skipped/)
  expect(pasted(message)).toEqual({ upgrades: { till: [1, 2], tips: [3] } })
})

it('numbers that the cluster has not reached can change, also after a failed upgrade', async () => {
  const s = new Servers('a')
  await deploy(s, 'a', PART.first(0))
  await s.apply('a', PART.call(5))
  const tips = { ...till(1), upgrade: () => undefined }
  await deploy(s, 'a', release({ till: 1, tips }, { upgrades: { tips: [1], till: [2] } }))
  await s.fails('upgrade-refused', s.node('a').upgrade())
  await snapshot(s)
  await deploy(s, 'a', PART.next(RIGHT))
  await s.done(s.node('a').upgrade(1))
  await expectOneUpgrade(s, PART)
})

it('three servers write one mark for an upgrade, and a witness needs no numbers', async () => {
  const s = await inCents(PART, new Servers('abc', () => ({ witnesses: ['c'] })))
  await s.pass(3_000)
  s.start('c', { machine: PART.next(COPIED) })
  expect((await refusal(s, 'b', PART.next(COPIED))).entries).toHaveLength(1)
  await s.apply('a', PART.call(1))
})

describe('beside earlier releases', () => {
  async function oldCluster(ids: string, name: Release = '0.6'): Promise<Servers> {
    const [s, { raft }] = [new Servers(ids), await oldLibrary(name)]
    for (const id of ids) s.cluster.releases.set(id, raft)
    return inCents(PART, s)
  }

  function renew(s: Servers, id: string, machine = PART.first(1)): Promise<void> {
    s.cluster.releases.delete(id)
    return deploy(s, id, machine)
  }

  it.each([
    ['log', '0.6'],
    ['snapshot', '0.6'],
    ['snapshot', '0.4'],
  ] as const)('a %s of %s gets its versions at the first start', async (way, name) => {
    const s = await oldCluster('a', name)
    if (way === 'snapshot') await snapshot(s)
    await renew(s, 'a')
    await s.stop('a')
    await expectOneUpgrade(s, PART)
  })

  it('a copied line in the first new release does not lock out the right one', async () => {
    const s = await snapshot(await oldCluster('a'))
    await renew(s, 'a', PART.next(COPIED))
    await s.pass(3_000)
    await snapshot(s)
    await deploy(s, 'a', PART.next(RIGHT))
    expect(await s.read('a', PART.call(null))).toBe(500)
  })

  it('failEntries replaces versions that wrong code has stored', async () => {
    const s = await snapshot(await oldCluster('a'))
    await renew(s, 'a', release({ till: 2 }, { upgrades: { till: [1, 1] } }))
    await s.pass(100)
    await snapshot(s)
    const { entries } = await refusal(s, 'a', PART.first(1))
    await deploy(s, 'a', PART.first(1), { failEntries: entries })
    await s.pass(100)
    await snapshot(s)
    await deploy(s, 'a', PART.first(1), { failEntries: [] })
    await expectOneUpgrade(s, PART)
  })

  it('an upgrade succeeds under a leader of 0.6, which writes no mark', async () => {
    const s = await oldCluster('abc')
    await deploy(s, 'abc', release({ till: 2 }))
    await renew(s, 'c', release({ till: 2 }))
    expect([await s.done(s.node('c').upgrade()), await s.leader()]).toEqual([2, 'a'])
    for (const id of 'abc') expect(await s.read(id, PART.call(null))).toBe(50_000)
  })

  it('0.6 ignores marks, and a server whose snapshot lacks them asks again', async () => {
    const s = await oldCluster('abc')
    const old = s.cluster.releases.get('b')!
    await renew(s, 'b')
    await s.pass(3_000)
    await s.done(s.node(await s.leader()).transfer('b'))
    for (const id of 'abc') await s.apply(id, PART.call(0))
    expect(await s.done(s.node('b').verify())).toMatchObject({ isEqual: true })
    await snapshot(s)
    for (const id of 'ac') await renew(s, id)
    await s.pass(3_000)
    await snapshot(s)
    s.cluster.releases.set('a', old)
    await deploy(s, 'a', PART.first(1))
    await expectOneUpgrade(s, PART)
  })
})

it.each(['database', 'log', 'backup'])(
  'a part in SQLite keeps its `since` through the %s',
  async (way) => {
    const migrations = [
      'create table t (v); insert into t values (5)',
      'update t set v = v * 100',
      'create table u (v)',
    ]
    let path = temporaryPath()
    const machine = (version: number, { since = {} }: AnyOptions) => {
      const app = sqlite(path, {
        migrations: migrations.slice(0, version),
        apply: () => null,
        query: (db) => db.values('select v from t')[0]![0],
      })
      return combine({ app, ...coordination }, { main: 'app', since })
    }
    const first = new Servers('a', undefined, true)
    await deploy(first, 'a', machine(2, { since: { coordination: 2 } }))
    await first.apply('a')
    const s = way === 'backup' ? await restored(first, 'a', true) : first
    await first.stop('a')
    if (way !== 'database') path = temporaryPath()
    const { message } = await refusal(s, 'a', machine(3, { since: { coordination: 3 } }))
    await s.node('a').connect()[Symbol.asyncDispose]()
    await deploy(s, 'a', machine(3, pasted(message)))
    expect([await s.done(s.node('a').upgrade()), await s.read('a')]).toEqual([3, 500])
  },
)
