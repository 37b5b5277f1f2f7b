import { firstValueFrom } from 'rxjs'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import type { connect } from '../../kv/connect.ts'
import { request } from '../../cli/cliClient.ts'
import { jsonIn } from '../../extensions/admin/httpClient/httpRequest.ts'
import { exported, rxraft } from '../kv/rxraft.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { importReleased, released } from '../../tools/rig/released.ts'
import { Servers, statusOf, whenReady, DEFAULT_TIMEOUT } from './servers.ts'

/** Creates a key, and resolves with its version. A write that was applied twice fails its condition. */
type Create = (key: string) => Promise<number>

const overHttp =
  (servers: readonly string[]): Create =>
  async (key) => {
    const headers = { 'idempotency-key': key, 'if-none-match': '*' }
    const put = { method: 'PUT', path: `/kv/${key}`, headers, body: Buffer.from(key) } as const
    return jsonIn<{ index: number }>(await request(put, { servers, retryFor: 30_000 })).index
  }

async function withReleasedClient(servers: readonly string[]): Promise<Create> {
  const store = (await importReleased<{ connect: typeof connect }>('kv/connect.ts')).connect({
    servers,
    timeout: 30_000,
  })
  onTestFinished(() => store.close())
  return (key) => firstValueFrom(store.put(key, key, { if: 'absent' }))
}

function startLoad(clients: readonly Create[]) {
  const versions = new Map<string, number>()
  const failures: unknown[] = []
  const counts = clients.map(() => 0)
  let isStopped = false
  const running = clients.map(async (create, i) => {
    for (; !isStopped; counts[i]!++) {
      const key = `${i}-${counts[i]}`
      await create(key).then(
        (version) => versions.set(key, version),
        (error: unknown) => failures.push(error),
      )
    }
  })
  const stop = async (): Promise<void> => {
    isStopped = true
    await Promise.all(running)
  }
  onTestFinished(() => void stop())
  const whenAllWrote = (before = [...counts]) =>
    eventually(() => counts.every((count, i) => count > before[i]! + 10), 'writes', {
      within: 60_000,
    })
  return { versions, failures, whenAllWrote, stop }
}

test('no write with retries fails while three servers of 0.9 are upgraded one by one', async () => {
  const program = await released('kv/cli.ts')
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const ports = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const argsOf = (id: string) => [DEFAULT_TIMEOUT, '--clients', ports['abc'.indexOf(id)]!]
  const urls = servers.ids.map((id) => servers.start(id, { program, args: argsOf(id) }).http)
  const leader = await servers.leader()
  const backup = await rxraft('backup', '-', '--servers', leader.http)
  expect(backup.code, backup.err).toBe(0)
  const old = await withReleasedClient(ports)
  const load = startLoad(urls.flatMap((url) => [overHttp([url, ...urls]), old, old]))

  // The leader goes first, which is the worse order: both versions may have to lead the other.
  for (const id of new Set([leader.id, ...servers.ids])) {
    await load.whenAllWrote()
    expect(await servers.stop(id, 'SIGTERM')).toMatchObject({ code: 0 })
    await load.whenAllWrote()
    await whenReady(servers.start(id, { args: [...argsOf(id), '--existing'] }))
  }
  await load.whenAllWrote()
  await load.stop()

  expect(load.failures).toEqual([])
  const last = [...load.versions.values()].reduce((a, b) => Math.max(a, b))
  const expected = [...load.versions.keys()]
    .sort()
    .map((key) => ({ key, value: key, encoding: 'utf8', version: load.versions.get(key) }))
  for (const server of servers.running.values()) {
    await eventually(async () => (await statusOf(server))!.appliedIndex >= last)
    expect(await exported(server.http, '--stale')).toEqual(expected)
  }
})
