import { afterEach, beforeEach, expect, test } from 'vitest'
import { Servers, statusOf, type Server } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

let servers: Servers

beforeEach(async () => {
  servers = await Servers.create()
})
afterEach(() => servers.close())

async function putFor(server: Server, key: string, seconds: number): Promise<void> {
  const response = await fetch(`${server.http}/kv/${key}?ttl=${seconds}`, { method: 'PUT' })
  expect(response.status).toBe(200)
}

/** Remaining time to live of a key on this server. `undefined` if the key does not exist. */
async function ttlOf(server: Server, key: string): Promise<number | undefined> {
  const response = await fetch(`${server.http}/kv/${key}?consistency=stale`)
  return response.status === 200 ? Number(response.headers.get('ttl')) : undefined
}

/** Index of the entry with which a key expired, as a server reports it. */
async function goneAt({ http }: Server, key: string): Promise<number> {
  const response = await fetch(`${http}/watch?from=1&prefix=${key}`)
  let text = ''
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk
    const data = /^data: (\{"type":"delete".*\})$/m.exec(text)?.[1]
    if (data !== undefined) return (JSON.parse(data) as { version: number }).version
  }
  throw new Error('the watch ended')
}

test('keys expire under a new leader and after a restart, everywhere with the same entry [F27]', async () => {
  servers.startAll()
  const leader = await servers.leader()
  const put = performance.now()
  await putFor(leader, 'short', 2)
  await putFor(leader, 'long', 3600)
  await servers.stop(leader.id, 'SIGKILL')
  const next = await servers.leader()
  await eventually(
    async () => ((await ttlOf(next, 'short')) === undefined ? true : undefined),
    'the key to go',
  )
  expect(performance.now() - put).toBeGreaterThan(1_990)
  const again = servers.start(leader.id)
  await eventually(() => statusOf(again), 'the server to be back')
  const all = [...servers.running.values()]
  const indexes = await Promise.all(all.map((server) => goneAt(server, 'short')))
  expect(new Set(indexes).size).toBe(1)

  await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGTERM')))
  servers.startAll()
  const last = await servers.leader()
  for (const server of servers.running.values()) {
    await eventually(() => statusOf(server), 'the server to be back')
    const ttl = await eventually(() => ttlOf(server, 'long'), 'the other key')
    expect(ttl).toBeGreaterThan(3500)
    expect(ttl).toBeLessThan(3600)
  }
  await putFor(last, 'short', 1)
  await eventually(
    async () => ((await ttlOf(last, 'short')) === undefined ? true : undefined),
    'the key to go again',
  )
})
