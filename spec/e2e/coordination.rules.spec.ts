import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import * as engine from 'rxraft'
import { connect } from 'rxraft/client'
import * as today from 'rxraft/coordination'
import * as database from 'rxraft/machine/sqlite'
import * as storage from 'rxraft/storage/file'
import { firstValueFrom, lastValueFrom, mergeMap, NEVER, range } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { randomHistory } from '../extensions/coordination/commands.ts'
import { record } from '../extensions/coordination/world.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { released } from '../../tools/rig/released.ts'
import { Servers, whenReady } from './servers.ts'
import { cli } from '../extensions/admin/support.ts'
import { itSampled, RELEASE } from '../support/releaseTier.ts'

const load02 = async <T>(source: string) =>
  (await import(pathToFileURL(await released(source, '0.2')).href)) as T
const old = await load02<typeof today>('operators/coordination/index.ts')
const codec = engine.msgpack<unknown>()
const bytesOf = (value: unknown) => Buffer.from(codec.encode(value)).toString('latin1')

itSampled([1, 2, 3], 3)(
  "before the switch, today's commands give the bytes of version 0.2: seed %i",
  (seed) => {
    const [machine, own] = [old.coordination.coordination, today.coordination.coordination]
    let state = machine.initial
    for (const entry of randomHistory(seed, 2000)) {
      const [next, result] = machine.apply(state, entry.command, entry)
      state = next
      expect(bytesOf(entry.result)).toBe(bytesOf(result))
      if (entry.index % 50 > 0) continue
      expect(bytesOf([...own.snapshot(entry.state)])).toBe(bytesOf([...machine.snapshot(state)]))
      expect(own.fingerprint(entry.state)).toBe(machine.fingerprint(state))
    }
  },
)

it.each([
  ['log', /version 3000000000000006/],
  ['snapshot', /version 3000000000000000/],
  ['database', /format 8.*upgrade rxraft/],
])('after the switch, version 0.2 stops at the %s, and harms nothing', async (kind, refusal) => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-seal-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const start = ({ raft, combine }: typeof engine, parts: typeof today) => {
    const machine =
      kind === 'database'
        ? database.sqlite(join(directory, 'jobs.db'), today.sqliteCoordination)
        : combine(parts.coordination)
    const log = storage.file(join(directory, 'log'))
    const node = raft({ id: 'a', machine: machine as never, storage: log, log: false })
    const ended = lastValueFrom(node.status$)
    node.connect()
    return { node: node as engine.RaftNode<unknown, unknown, unknown, unknown>, ended }
  }
  const { node } = start(engine, today)
  await today.coordinate(node).queue('q').addOnce('kept', { once: 'x' })
  if (kind === 'snapshot') await lastValueFrom(node.snapshot())
  await node.stop()

  const rolledBack = start(await load02('operators/engine/index.ts'), old)
  await expect(rolledBack.ended).rejects.toThrow(refusal)

  const again = start(engine, today).node
  expect(await today.coordinate(again).queue('q').get(1)).toMatchObject({ value: 'kept' })
  await firstValueFrom(again.seal())
  await again.stop()
})

function clientOf(servers: Servers) {
  const urls = [...servers.running.values()].map(
    ({ http }) => `${http.replace('http', 'ws')}/clients`,
  )
  const client = connect({ cluster: 'rxraft', servers: urls, WebSocket })
  onTestFinished(() => client.close())
  return client
}

it('servers of version 0.2 are upgraded under old and new workers, and switch with the last one', async () => {
  const program = await released('kv/cli.ts', '0.2')
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  await Promise.all(servers.ids.map((id) => whenReady(servers.start(id, { program }))))
  const client = clientOf(servers)
  const shops = [old.coordinate(clientOf(servers)), today.coordinate(client)]
  const workers = shops.map((shop, i) => record(shop.queue(`q${i}`).work(({ attempt }) => attempt)))
  const long = shops[1]!.queue('long')
  record(long.work(() => NEVER))
  await long.add('runs throughout')
  const exercise = async () => {
    for (const [i, shop] of shops.entries()) {
      const queue = shop.queue(`q${1 - i}`)
      expect(await queue.result(await queue.add('x', { key: 'k', delay: 5 }))).toBe(1)
      expect(await lastValueFrom(shop.lock('x').hold(() => 'held'))).toBe('held')
      await firstValueFrom(shop.schedule('x', '* * * * * *'))
    }
  }
  const hasty = today.coordinate(client, { timeout: 600 })
  for (const id of servers.ids) {
    await exercise()
    await eventually(async () =>
      (await hasty.deleteLimit('x').then(String, String)).includes('upgrade every member'),
    )
    await servers.stop(id, id === 'b' ? 'SIGKILL' : 'SIGTERM')
    await whenReady(servers.start(id))
  }
  expect(await shops[1]!.queue('q0').removeAll('done')).toBe(3)
  await exercise()
  expect(await long.get(1)).toMatchObject({ state: 'running', attempt: 1 })
  expect(workers.map(({ error }) => error)).toEqual([undefined, undefined])
  await eventually(async () => {
    const read = async ({ http }: { http: string }) =>
      (await fetch(`${http}/coordination?consistency=stale`)).text()
    return new Set(await Promise.all([...servers.running.values()].map(read))).size === 1
  })
})

it('rxraft seal seals a store that 0.6 began, also twice', RELEASE, async () => {
  const program = await released('kv/cli.ts', '0.6')
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const start = (options = {}) => servers.start('a', { founders: ['a'], ...options })
  for (const options of [{ program }, {}, { program }]) {
    await whenReady(start(options))
    await servers.stop('a', 'SIGTERM')
  }
  await whenReady(start())
  const { http } = servers.running.get('a')!
  await today.coordinate(clientOf(servers)).queue('q').setSchedule('s', { every: 60_000 }, null)
  await eventually(async () => (await cli(http, 'status')).text.includes('rxraft seal --to 6'))
  expect((await cli(http, 'seal')).text).toMatch(/^sealed the cluster .* from level 5\n/)
  expect((await cli(http, 'seal')).text).toContain('already')
  expect((await cli(http, 'status')).text).not.toContain('seal')
  await servers.stop('a', 'SIGTERM')
  const rolledBack = start({ program })
  await eventually(() => rolledBack.output().includes('the rules of a later rxraft'))
})

it('a full server names what fills it, refuses new names only, and lets its values go', async () => {
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const start = (limit: string) =>
    whenReady(servers.start('a', { founders: ['a'], args: [`--max-memory=${limit}`] }))
  await start('160MB')
  const shop = today.coordinate(clientOf(servers))
  const limit = (name: string) =>
    shop.limit(name, { per: 3_600_000, max: 9 }).then(() => 'counted', String)
  await limit('known')
  let [count, stored, answer] = [0, 0, 'counted']
  // A full server has space again once it compacts its log. Only values beyond the next limit keep it full.
  await eventually(async () => {
    do {
      const isSet = shop.shared(`page ${count}`, '').set('x'.repeat(400_000))
      stored += await isSet.then(
        () => 400_000,
        () => 0,
      )
      answer = await limit(`new ${count++}`)
    } while (answer === 'counted' && count < 2000)
    return stored > 64e6
  })
  expect(answer).toMatch(/is at its limit .* in \d+ shared values/)
  await servers.stop('a', 'SIGKILL')
  await start('64MB')
  await eventually(async () => (await limit(`new ${randomUUID()}`)).includes('at its limit'))
  expect(await limit('known')).toBe('counted')
  // Streams of version 0.2 go on, but not without bound.
  const oldShop = old.coordinate(clientOf(servers))
  await firstValueFrom(oldShop.schedule('old', '* * * * * *'))
  const flood = (i: number) => oldShop.schedule(`old ${i}`, '0 0 1 1 *')
  await expect(lastValueFrom(range(2000).pipe(mergeMap(flood)))).rejects.toThrow('at its limit')
  await Promise.all(Array.from({ length: count }, (_, i) => shop.shared(`page ${i}`, '').delete()))
  await eventually(async () => (await limit('afterwards')) === 'counted')
})

it('a client that dies with the leader loses its leadership long before its timeout', async () => {
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  await Promise.all(servers.ids.map((id) => whenReady(servers.start(id))))
  const client = clientOf(servers)
  await today.coordinate(client).deleteLimit('waits for the switch')
  const first = record(
    today
      .coordinate(client, { sessionTimeout: 3_600_000, crashTimeout: 50 })
      .leader('x')
      .run(() => 1),
  )
  await eventually(() => first.values.length > 0)
  const holderAt = async ({ http }: { http: string }) =>
    (await fetch(`${http}/coordination?consistency=stale`)).text()
  for (const server of servers.running.values())
    await eventually(async () => (await holderAt(server)).includes('holder'))
  await servers.stop((await servers.leader()).id, 'SIGKILL')
  client.close()
  expect(
    await firstValueFrom(
      today
        .coordinate(clientOf(servers))
        .leader('x')
        .run(() => 2),
    ),
  ).toBe(2)
})
