import { firstValueFrom } from 'rxjs'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { connect, type StoreClient } from '../../kv/connect.ts'
import type { LimitUsage } from '../../extensions/admin/limitUsage.ts'
import { ask, containing } from '../kv/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { Servers, type Server } from './servers.ts'

let servers: Servers

beforeEach(async () => {
  servers = await Servers.create()
})
afterEach(() => servers.close())

const put = ({ http }: Server, key: string, body: string | Uint8Array = 'x') =>
  ask(http, `/kv/${key}`, { method: 'PUT', body })

const limitsOf = async ({ http }: Server) =>
  (await ask(http, '/status')).json['limits'] as LimitUsage

const whenPutGets = (server: Server, status: number) =>
  eventually(
    async () => (await put(server, 'probe')).status === status || undefined,
    `status ${status}`,
    { within: 60_000 },
  )

const range = (from: number, length: number): string[] =>
  Array.from({ length }, (_, i) => `key-${from + i}`)

/** Puts keys as fast as the server accepts them. Resolves with their number, and the first error. */
async function fill(store: StoreClient, value: Uint8Array, step: number) {
  for (let count = 0; count < 1_000 * step; count += step) {
    const puts = range(count, step).map((key) => firstValueFrom(store.put(key, value)))
    const failed = (await Promise.allSettled(puts)).find((it) => it.status === 'rejected')
    if (failed !== undefined) return { count, error: failed.reason as unknown }
  }
  throw new Error('the server refused nothing')
}

test.each([
  {
    limit: '--max-old-space-size',
    nodeFlags: ['--max-old-space-size=64'],
    flags: [],
    bytes: 64,
    step: 1_000,
  },
  { limit: '--max-memory', nodeFlags: [], flags: ['--max-memory', '64MB'], bytes: 50_000, step: 4 },
])(
  'a server at the limit of $limit refuses puts, starts again, and goes on after deletes',
  async ({ limit, nodeFlags, flags, bytes, step }) => {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`
    const options = { founders: ['a'], nodeFlags, args: ['--clients', address, ...flags] }
    const first = servers.start('a', options)
    await servers.leader()
    const store = connect({ servers: [address], timeout: 30_000 })
    onTestFinished(() => store.close())

    const { count, error } = await fill(store, new Uint8Array(bytes), step)
    expect(error).toMatchObject({ kind: 'over-limit', outcome: 'none', message: containing(limit) })
    expect(first.output()).not.toContain('ExperimentalWarning')

    await servers.stop('a', 'SIGKILL')
    const second = servers.start('a', options)
    expect((await firstValueFrom(store.get(`key-${count - 1}`)))?.value).toHaveLength(bytes)
    for (let from = 0; from < 0.8 * count; from += step) {
      await Promise.all(range(from, step).map((key) => firstValueFrom(store.delete(key))))
    }
    await whenPutGets(second, 200)
  },
)

test('a store fills most of a small heap, and then answers probes, lists, watches and deletes that free nothing', async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`
  const nodeFlags = ['--max-old-space-size=64']
  const server = servers.start('a', { founders: ['a'], nodeFlags, args: ['--clients', address] })
  await servers.leader()
  const store = connect({ servers: [address], timeout: 30_000 })
  onTestFinished(() => store.close())
  // JSON takes six characters for each of these bytes.
  for (let i = 0; i < 32; i++) await put(server, `large/${i}`, new Uint8Array(250_000))
  const { error } = await fill(store, new Uint8Array(32), 1_000)
  expect(error).toMatchObject({ kind: 'over-limit', outcome: 'none' })
  const { memory } = await limitsOf(server)
  expect(memory).toMatchObject({ kind: 'heap', isFull: true })
  expect(memory.limit).toBeGreaterThan(0.7 * 64 * 2 ** 20)
  expect(server.output()).toContain('a is near its limit')

  const paths = ['/healthz', '/readyz', '/metrics', '/kv?prefix=large/', '/kv?limit=1000']
  const watches = await Promise.all(range(0, 20).map(() => fetch(`${server.http}/watch`)))
  const replies = await Promise.all(
    range(0, 4).flatMap(() => paths.map((path) => ask(server.http, path))),
  )
  expect(new Set([...watches, ...replies].map(({ status }) => status))).toEqual(new Set([200]))

  const remove = (key: string, name: string) =>
    ask(server.http, `/kv/${key}`, {
      method: 'DELETE',
      headers: { 'idempotency-key': name.padEnd(255, '.') },
    })
  for (let from = 0, statuses = [404]; !statuses.includes(507); from += 50) {
    const removed = await Promise.all(range(from, 50).map((name) => remove('missing', name)))
    statuses = removed.map(({ status }) => status)
  }
  // The second one is a retry, which finds its record.
  for (let i = 0; i < 2; i++) expect((await remove('key-1', 'useful')).status).toBe(200)
  await Promise.all(watches.map(async ({ body }) => body!.cancel()))
})

test('a follower at --max-disk stops puts in the whole cluster until keys are deleted', async () => {
  const leader = servers.start('a', { founders: ['a'] })
  await servers.leader()
  const keys = range(0, 66)
  for (const key of keys) await put(leader, key, new Uint8Array(1_000_000))
  const small = servers.start('b', {
    contact: leader.http,
    args: ['--learner', '--max-disk', '64MB'],
  })

  await whenPutGets(leader, 507)
  expect(await put(small, 'more')).toMatchObject({
    status: 507,
    json: { error: 'over-limit', outcome: 'none', message: containing('b is at its limit') },
  })
  expect((await limitsOf(small)).disk).toMatchObject({ limit: 64_000_000, isFull: true })
  expect((await ask(leader.http, '/status')).json['full']).toEqual(['b'])
  expect(small.output()).toContain('of disk space (--max-disk)')

  for (const key of keys) {
    expect((await ask(small.http, `/kv/${key}`, { method: 'DELETE' })).status).toBe(200)
  }
  await whenPutGets(small, 200)
})

test('servers with few keys stay within --max-memory, however much is written', async () => {
  const options = { founders: ['a', 'b'], args: ['--max-memory', '64MB'] }
  const both = options.founders.map((id) => servers.start(id, options))
  const leader = await servers.leader()
  const value = new Uint8Array(1_000_000)
  for (let i = 0; i < 80; i++)
    await eventually(async () => (await put(leader, 'key', value)).status === 200)
  for (const server of both)
    await eventually(async () => (await limitsOf(server)).memory.used < 64e6)
})
