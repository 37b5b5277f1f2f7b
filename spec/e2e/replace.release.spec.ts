import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { requestWithRetry } from '../../extensions/admin/httpClient/requestWithRetry.ts'
import type { MemberInfo } from '../../extensions/admin/memberList.ts'
import { Servers, statusOf, type Server } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

interface Written {
  readonly key: string
  readonly value: string
  readonly index: number
}

/** Writes one key after the other. Follows redirects, and waits during elections. */
class Client {
  readonly written: Written[] = []
  readonly failures: string[] = []
  readonly finished: Promise<void>
  #isStopped = false

  /** `servers` may change while the client runs. */
  constructor(name: string, servers: ReadonlySet<string>) {
    this.finished = this.#run(name, servers)
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.finished
  }

  async #run(name: string, servers: ReadonlySet<string>): Promise<void> {
    for (let i = 0; !this.#isStopped; i++) {
      const key = `${name}-${i}`
      const value = `value ${i} of ${name}`
      const known = [...servers]
      const order = [...known.slice(i % known.length), ...known.slice(0, i % known.length)]
      try {
        // A removed server stops at any time. The client then repeats the write at another server.
        const headers = { 'idempotency-key': key }
        const path = `/kv/${key}`
        const ask = { method: 'PUT', path, headers, body: Buffer.from(value) } as const
        const { status, body } = await requestWithRetry(ask, { servers: order, retryFor: 45_000 })
        const { index } = JSON.parse(body.toString()) as { index: number }
        if (status === 200) this.written.push({ key, value, index })
        else this.failures.push(`${key}: ${status} ${body.toString()}`)
      } catch (error) {
        this.failures.push(`${key}: ${String(error)}`)
      }
    }
  }
}

/** Reads all keys of a server, page by page. */
async function contents({ http }: Server): Promise<Map<string, Omit<Written, 'key'>>> {
  const all = new Map<string, Omit<Written, 'key'>>()
  for (let after = '', more = true; more;) {
    const response = await fetch(`${http}/kv?consistency=stale&limit=1000&after=${after}`)
    const page = (await response.json()) as {
      items: { key: string; value: string; version: number }[]
      more: boolean
    }
    for (const { key, value, version } of page.items) all.set(key, { value, index: version })
    after = page.items.at(-1)?.key ?? ''
    more = page.more
  }
  return all
}

async function membersOf({ http }: Server): Promise<readonly MemberInfo[]> {
  try {
    const { members } = (await (await fetch(`${http}/members`)).json()) as {
      members?: readonly MemberInfo[]
    }
    return members ?? []
  } catch {
    return []
  }
}

const voters = (members: readonly MemberInfo[]): string =>
  members.flatMap(({ id, role }) => (role === 'voter' ? [id] : [])).join('')

async function expectEverything(server: Server, all: readonly Written[]): Promise<void> {
  const last = Math.max(...all.map(({ index }) => index))
  await eventually(
    async () => (((await statusOf(server))?.appliedIndex ?? 0) >= last ? true : undefined),
    `${server.id} to catch up`,
  )
  const held = await contents(server)
  const lost = all.filter(({ key, value, index }) => {
    const found = held.get(key)
    return found?.value !== value || found.index !== index
  })
  expect({ server: server.id, lost }).toEqual({ server: server.id, lost: [] })
}

/** Real processes with TCP and files. */
describe('member changes under writes', () => {
  let servers: Servers

  beforeEach(async () => {
    servers = await Servers.create(['d', 'e', 'f'])
  })
  afterEach(() => servers.close())

  test('three servers are replaced by three others without a failed or lost write', async () => {
    // Keep the log short, so that new servers get a snapshot.
    const args = ['--snapshot-entries', '300', '--snapshot-tail', '1']
    servers.startAll(args)
    await servers.leader()
    const known = new Set([...servers.running.values()].map(({ http }) => http))
    const clients = [1, 2, 3, 4].map((n) => new Client(`client${n}`, known))
    const written = (): Written[] => clients.flatMap((client) => client.written)
    const failures = (): string[] => clients.flatMap((client) => client.failures)
    /**
     * Waits until each client has written `count` more keys. By then all clients know the change.
     */
    const progress = (count: number) => {
      const wanted = clients.map((client) => client.written.length + count)
      return eventually(
        () =>
          clients.every((client, i) => client.written.length >= wanted[i]!) ? true : undefined,
        'writes',
      )
    }
    await progress(100)

    for (const [old, young] of ['ad', 'be', 'cf'].map((pair) => [...pair] as [string, string])) {
      const leaving = servers.running.get(old)!
      const joined = servers.start(young, { args, contact: leaving.http })
      await eventually(
        async () => (voters(await membersOf(joined)).includes(young) ? true : undefined),
        `${young} to vote`,
      )
      known.add(joined.http)
      await progress(20)
      const { status, body } = await requestWithRetry(
        { method: 'DELETE', path: `/members/${old}` },
        { servers: [joined.http] },
      )
      expect(status, body.toString()).toBe(200)
      expect(await leaving.exited).toEqual({ code: 3, signal: null })
      expect(leaving.output()).toContain(`the cluster has removed ${old}`)
      servers.running.delete(old)
      await progress(20)
      known.delete(leaving.http)
      await progress(20)
    }
    await Promise.all(clients.map((client) => client.stop()))

    expect(failures()).toEqual([])
    expect([...servers.running.keys()]).toEqual(['d', 'e', 'f'])
    for (const server of servers.running.values()) {
      expect(voters(await membersOf(server))).toBe('def')
      // The server got a snapshot, so it does not know the first changes.
      expect((await fetch(`${server.http}/watch?from=1`)).status).toBe(410)
      await expectEverything(server, written())
    }
  })

  test('servers that joined restart from their disks when all initial members are gone', async () => {
    servers.startAll()
    await servers.leader()
    const contact = servers.running.get('a')!.http
    for (const id of ['d', 'e', 'f']) {
      const joined = servers.start(id, { contact })
      // Wait until the change is done: another one would be refused before.
      await eventually(
        () => (joined.output().includes(`${id} has joined the cluster`) ? true : undefined),
        `${id} to be in`,
      )
    }
    const body = Buffer.from(JSON.stringify({ remove: ['a', 'b', 'c'] }))
    const removed = await requestWithRetry(
      { method: 'POST', path: '/members', body },
      { servers: [servers.running.get('d')!.http] },
    )
    expect(removed.status, removed.body.toString()).toBe(200)
    await Promise.all([...servers.running.keys()].map((id) => servers.stop(id, 'SIGKILL')))

    for (const id of ['d', 'e', 'f']) servers.start(id, { contact })
    const leader = await servers.leader()
    expect(voters(await membersOf(leader))).toBe('def')
    const written = await requestWithRetry(
      { method: 'PUT', path: '/kv/x', body: Buffer.from('x') },
      { servers: [...servers.running.values()].map(({ http }) => http) },
    )
    expect(written.status).toBe(200)
  })

  test('a server that was removed while it was down stops, and says so [F35]', async () => {
    servers.startAll()
    const contact = (await servers.leader()).http
    const joined = servers.start('d', { contact })
    await eventually(() => joined.output().includes('d has joined the cluster'))
    await eventually(
      () => (existsSync(join(joined.data, 'member')) ? true : undefined),
      'd to know that it is in',
    )
    await servers.stop('d', 'SIGKILL')
    const ask = { method: 'DELETE', path: '/members/d' } as const
    expect((await requestWithRetry(ask, { servers: [contact] })).status).toBe(200)

    for (let i = 0; i < 2; i++) {
      const again = servers.start('d', { contact })
      expect(await again.exited).toEqual({ code: 3, signal: null })
      expect(again.output()).toContain('the cluster has removed d')
    }
    expect(voters(await membersOf(servers.running.get('a')!))).toBe('abc')
  })

  test('a server that was killed while joining can join under its id [F7]', async () => {
    servers.startAll()
    const contact = (await servers.leader()).http
    // A new voter is a learner first. This server stays one.
    const joined = servers.start('d', { contact, args: ['--learner'] })
    await eventually(
      () => (joined.output().includes('d has joined the cluster') ? true : undefined),
      'd to listen',
    )
    await servers.stop('d', 'SIGKILL')
    rmSync(join(joined.data, 'member'), { force: true })
    // The leader that would have promoted it has stopped, and the next one does not know about it.
    const ask = { method: 'DELETE', path: '/members/d' } as const
    expect((await requestWithRetry(ask, { servers: [contact] })).status).toBe(200)
    expect(voters(await membersOf(servers.running.get('a')!))).toBe('abc')

    const again = servers.start('d', { contact })
    await eventually(
      () => (again.output().includes('d has joined the cluster') ? true : undefined),
      'd to be in',
    )
    expect(voters(await membersOf(again))).toBe('abcd')
  })
})
