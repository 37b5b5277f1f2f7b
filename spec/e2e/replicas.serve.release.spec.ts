import { cpSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { dnsServer } from '../../tools/rig/replicas/dnsServer.ts'
import type { Membership } from '../../kv/serve/membership/removal.ts'
import { rxraft } from '../kv/rxraft.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { get, put } from './clients.ts'
import { Servers, statusOf, whenReady, type Server } from './servers.ts'
import { frozen } from '../support/frozen.ts'
import { writeStore } from '../../tools/freeze/store.ts'

async function create(others: readonly string[] = []): Promise<Servers> {
  const servers = await Servers.create(others)
  onTestFinished(() => servers.close())
  return servers
}

const portOf = (servers: Servers, id: string): string => /:(\d+),/.exec(servers.memberOf(id))![1]!

const says = (server: Server, words: string) =>
  eventually(() => server.output().includes(words), `${server.id} to say ${words}`)

const idOf = async (server: Server): Promise<string> =>
  (await eventually(() => statusOf(server), `a status of ${server.id}`)).id

async function whenVoters(voters: readonly Server[]): Promise<void> {
  const expected = (await Promise.all(voters.map(idOf))).map((id) => `${id} voter`)
  await expect
    .poll(async () => {
      const response = await fetch(`${voters[0]!.http}/members`)
      const { members = [] } = (await response.json()) as Partial<Membership>
      return members.flatMap(({ id, role }) => (role === 'learner' ? [] : `${id} ${role}`))
    })
    .toEqual(expected.sort())
}

test('servers with --discover say why they wait, form a cluster, and keep it whole', async () => {
  const servers = await create(['d'])
  const [name, target] = ['_peers._tcp.shop.test', 'host.shop.test']
  const dns = await dnsServer(() => [
    { type: 'A', name: target, data: '127.0.0.1' },
    ...[...servers.running.keys()].map(
      (id) => ({ type: 'SRV', name, data: { target, port: Number(portOf(servers, id)) } }) as const,
    ),
  ])
  onTestFinished(() => dns.close())
  const args = ['--discover', name, '--bootstrap', '3', '--dns-server', dns.address]
  const start = (id: string): Server => servers.start(id, { founders: [], args })

  const a = start('a')
  const reason = 'new cluster needs 3 replicas, and --discover lists 1'
  await says(a, `event=replica-waiting ${await idOf(a)}: a ${reason}. Start the replicas`)
  expect((await fetch(`${a.http}/healthz`)).status).toBe(200)
  expect(await (await fetch(`${a.http}/readyz`)).text()).toContain(reason)
  const status = await rxraft('status', '--check', '--servers', a.http)
  expect(status.code).toBe(5)
  expect(status.out).toContain(`No cluster yet. Writes are refused.\nA ${reason}. Start the`)

  const [b, c] = [start('b'), start('c')]
  await Promise.all([a, b, c].map(whenReady))
  expect(await rxraft('put', 'x', '1', '--servers', b.http)).toMatchObject({ code: 0 })

  // `--join` makes one more replica, which is a standby until a voter leaves.
  const d = servers.start('d', { contact: a.http })
  await whenReady(d)
  await whenVoters([a, b, c])
  await rxraft('transfer', await idOf(a), '--servers', a.http)
  expect(await servers.stop('a', 'SIGTERM')).toEqual({ code: 0, signal: null })
  expect(a.output()).toMatch(/event=snapshot-taken[^]*event=stopped/)
  await whenVoters([b, c, d])

  const lost = await idOf(c)
  await servers.stop('c', 'SIGKILL')
  rmSync(c.data, { recursive: true })
  const fresh = start('c')
  await whenVoters([b, fresh, d])
  expect(await idOf(fresh)).not.toBe(lost)
  await expect.poll(() => get(fresh, 'x')).toBe('1')

  const resized = await rxraft('members', 'resize', '1', '--servers', d.http)
  expect(resized).toMatchObject({ code: 0, out: 'the cluster has 1 of 1 voters\n' })
  const tooMany = await rxraft('members', 'resize', '16', '--servers', d.http)
  expect(tooMany.err).toContain('from 1 to 15')
})

test.each(['0.1', '0.2'] as const)(
  'the servers of a store of %s become replicas one at a time, with their ids and data',
  async (release) => {
    const { directory } = await frozen(release, 'store-abc', (old) => writeStore(old, 'abc'))
    const servers = await create()
    cpSync(directory, servers.data, { recursive: true })
    // The first start of `a` is that of a replica.
    const all = [...'bc'].map((id) => servers.start(id))
    await eventually(() => put(all[0]!, 'x', 'old'))

    const discover = servers.ids.map((id) => `127.0.0.1:${portOf(servers, id)}`).join()
    const args = ['--discover', discover, '--bootstrap', 'false']
    for (const id of servers.ids) {
      if (id !== 'a') await servers.stop(id, 'SIGTERM')
      const server = servers.start(id, { founders: [], args })
      await whenReady(server)
      expect(await idOf(server)).toBe(id)
      for (const each of servers.running.values()) await eventually(() => put(each, id, id))
      await expect.poll(() => get(server, 'x')).toBe('old')
      expect(await get(server, 'seats/5')).toBe('changed')
    }
    await whenVoters([...servers.running.values()])
  },
)
