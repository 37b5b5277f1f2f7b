import { inspect } from 'rxraft/storage/file'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { countPuts, get, put, Writer, type Acknowledged } from './clients.ts'
import {
  Servers,
  statusOf,
  type Server,
  DEFAULT_TIMEOUT,
  whenApplied,
  whenReady,
} from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { LONG, RELEASE } from '../support/releaseTier.ts'

/** Real processes with TCP and files. */
describe('three servers', () => {
  let servers: Servers

  beforeEach(async () => {
    servers = await Servers.create()
  })
  afterEach(() => servers.close())

  test('three servers lose no acknowledged write when the leader is killed, and continue [F7]', async () => {
    servers.startAll([DEFAULT_TIMEOUT])
    const leader = await servers.leader()
    const writers = [1, 2, 3, 4].map((n) => new Writer(`client${n}`, servers.running))
    const acknowledged = (): Acknowledged[] => writers.flatMap((writer) => writer.acknowledged)
    await eventually(() => (acknowledged().length >= 200 ? true : undefined), 'writes')

    await servers.stop(leader.id, 'SIGKILL')
    const before = acknowledged().length
    await eventually(
      () => (acknowledged().length > before + writers.length ? true : undefined),
      'a write after the kill',
    )

    servers.start(leader.id)
    await eventually(
      () => (acknowledged().length >= before + 300 ? true : undefined),
      'more writes',
    )
    await Promise.all(writers.map((writer) => writer.stop()))

    await expectEverywhere(servers, acknowledged())
  })

  test(
    'three servers keep all data when all of them are killed and restarted [bug 7]',
    LONG,
    async () => {
      servers.startAll()
      const first = await servers.leader()
      const { term } = (await statusOf(first))!
      const acknowledged: Acknowledged[] = []
      for (let i = 0; i < 50; i++) acknowledged.push((await put(first, `key${i}`, `value ${i}`))!)

      await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGKILL')))
      servers.startAll()
      const second = await servers.leader()

      expect((await statusOf(second))!.term).toBeGreaterThan(term)
      await expectEverywhere(servers, acknowledged)
    },
  )

  test('a leader transfers leadership when it is stopped', LONG, async () => {
    // Only a transfer makes `b` or `c` the leader, however long `a` stands still.
    servers.start('a', { args: ['--election-timeout=4000-5000'] })
    for (const id of 'bc') servers.start(id, { args: ['--election-timeout=60000-90000'] })
    const leader = await servers.leader()
    for (const server of servers.running.values()) await whenReady(server)
    expect(await servers.stop(leader.id, 'SIGTERM')).toEqual({ code: 0, signal: null })
    const next = await servers.leader()
    expect(leader.output()).toContain(`transferred leadership to ${next.id}`)
  })

  test('servers take a snapshot when they are stopped, and start from it', RELEASE, async () => {
    servers.startAll()
    const leader = await servers.leader()
    const acknowledged: Acknowledged[] = []
    for (let i = 0; i < 20; i++) acknowledged.push((await put(leader, `key${i}`, `value ${i}`))!)
    const last = acknowledged.at(-1)!.index
    for (const server of servers.running.values()) await whenApplied(server, last)

    for (const id of [leader.id, ...servers.ids.filter((item) => item !== leader.id)]) {
      const { data } = servers.running.get(id)!
      await servers.stop(id, 'SIGTERM')
      expect((await inspect(data)).snapshot?.index).toBeGreaterThanOrEqual(last)
    }
    servers.startAll()
    const again = await servers.leader()
    for (const { key, value } of acknowledged) expect(await get(again, key)).toBe(value)
    expect((await fetch(`${again.http}/watch?from=${last}`)).status).toBe(410)
  })

  test('servers stop cleanly, and a single one serves no write', RELEASE, async () => {
    servers.startAll()
    await servers.leader()
    expect(await servers.stop('a', 'SIGTERM')).toEqual({ code: 0, signal: null })
    expect(await servers.stop('b', 'SIGINT')).toEqual({ code: 0, signal: null })

    const alone = servers.running.get('c')!
    const refused = await eventually(async () => {
      const request = { method: 'PUT', body: 'x', redirect: 'manual' } as const
      const response = await fetch(`${alone.http}/kv/x`, request)
      return response.status === 503 ? response : undefined
    }, 'a refusal')
    expect(refused.headers.get('retry-after')).not.toBeNull()
    expect(await get(alone, 'x', '?consistency=stale')).toBeUndefined()
  })
})

async function expectEverywhere(
  servers: Servers,
  acknowledged: readonly Acknowledged[],
): Promise<void> {
  const last = Math.max(...acknowledged.map(({ index }) => index))
  for (const server of servers.running.values()) {
    await whenApplied(server, last)
    await expectOnceEach(server, acknowledged, last)
  }
}

async function expectOnceEach(
  server: Server,
  acknowledged: readonly Acknowledged[],
  last: number,
): Promise<void> {
  const counts = await countPuts(server, last)
  const repeated = [...counts].filter(([, count]) => count !== 1)
  const missing = acknowledged.filter(({ key }) => !counts.has(key))
  expect({ server: server.id, repeated, missing }).toEqual({
    server: server.id,
    repeated: [],
    missing: [],
  })
  const { key, value } = acknowledged.at(-1)!
  expect(await get(server, key, '?consistency=stale')).toBe(value)
  expect(await get(server, acknowledged[0]!.key)).toBe(acknowledged[0]!.value)
}
