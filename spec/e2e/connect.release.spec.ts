import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import { connect, type Change, type StoreClient } from 'rxraft/kv'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { authority } from '../adapters/transport/certificates.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { Servers, DEFAULT_TIMEOUT } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

/** Real servers with a port for clients. */
let servers: Servers
let ports: Readonly<Record<string, number>>
const clients: StoreClient[] = []

const addressOf = (id: string): string => `127.0.0.1:${ports[id]}`

const webAddressOf = (id: string): string =>
  `${servers.running.get(id)!.http.replace('http', 'ws')}/clients`

beforeEach(async () => {
  servers = await Servers.create()
  const [a, b, c] = await freePorts(3)
  ports = { a: a!, b: b!, c: c! }
})
afterEach(async () => {
  for (const client of clients.splice(0)) client.close()
  await servers.close()
})

function start(id: string, more: readonly string[] = []): void {
  const members = servers.ids.flatMap((item) => [
    '--member',
    `${servers.memberOf(item)},tcp://${addressOf(item)}`,
  ])
  servers.start(id, {
    founders: [],
    args: [...members, DEFAULT_TIMEOUT, '--clients', addressOf(id), ...more],
  })
}

function client(ids: readonly string[], options = {}): StoreClient {
  const made = connect({ servers: ids.map(addressOf), WebSocket, ...options })
  clients.push(made)
  return made
}

/** Writes one key after the other, and counts them. */
function writing(store: StoreClient, name: string) {
  const state = { count: 0, isOver: false }
  const done = (async () => {
    while (!state.isOver) {
      await firstValueFrom(store.put(`${name}-${state.count}`, 'x'))
      state.count++
    }
  })()
  return { state, stop: () => ((state.isOver = true), done) }
}

test.each([
  ['over TCP', addressOf],
  ['over WebSockets', webAddressOf],
])(
  'clients continue %s when the leader is killed, and every write takes effect once',
  async (_, where) => {
    for (const id of servers.ids) start(id)
    const leader = await servers.leader()
    const followers = servers.ids.filter((id) => id !== leader.id)
    // Neither server leads: the clients learn the address of the leader, and later of the next one.
    const stores = followers.map((id) => client([id], { servers: [where(id)] }))
    const changes: Change[] = []
    stores[0]!.watch('', 1).subscribe((change) => changes.push(change))
    const writers = [1, 2, 3, 4].map((n) => writing(stores[n % 2]!, `writer${n}`))
    const written = () => writers.reduce((sum, { state }) => sum + state.count, 0)

    await eventually(() => written() >= 200 || undefined, 'writes')
    await servers.stop(leader.id, 'SIGKILL')
    const before = written()
    await eventually(() => written() >= before + 200 || undefined, 'writes after the kill')
    start(leader.id)
    const then = written()
    await eventually(() => written() >= then + 100 || undefined, 'more writes')
    await Promise.all(writers.map((item) => item.stop()))

    const total = written()
    await eventually(() => changes.length >= total || undefined, 'all of the changes')
    const keys = changes.map(({ key }) => key)
    expect(keys).toHaveLength(total)
    expect(new Set(keys).size).toBe(total)
  },
)

test('clients with the right secret are admitted', async () => {
  const file = join(servers.data, 'secret')
  writeFileSync(file, 'a secret that is long enough\n')
  for (const id of servers.ids) start(id, ['--clients-secret-file', file])
  const friend = client(servers.ids, { secret: 'a secret that is long enough' })
  expect(await firstValueFrom(friend.put('a', 'b'))).toBeGreaterThan(0)
  const stranger = client(servers.ids, { secret: 'another that is long enough' })
  await expect(firstValueFrom(stranger.get('a'))).rejects.toMatchObject({ code: 'refused' })
})

test('servers with certificates require one from their clients', async () => {
  const { issue } = authority()
  const kept = (name: string, pem: unknown): string => {
    const file = join(servers.data, name)
    writeFileSync(file, String(pem))
    return file
  }
  for (const id of servers.ids) {
    const { ca, cert, key } = issue([`raft://rxraft/${id}`])
    // prettier-ignore
    start(id, ['--tls-ca', kept('ca', ca), '--tls-cert', kept(`${id}.cert`, cert),
      '--tls-key', kept(`${id}.key`, key)])
  }
  const friend = client(servers.ids, { tls: issue(['raft://rxraft%2Fclients/alice']) })
  expect(await firstValueFrom(friend.put('a', 'b'))).toBeGreaterThan(0)
  const stranger = client(servers.ids, { tls: authority().issue(['raft://rxraft%2Fclients/eve']) })
  await expect(firstValueFrom(stranger.get('a'))).rejects.toMatchObject({ code: 'refused' })
})
