import { readdirSync, readFileSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NEVER, type Subscription } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { afterEach, describe, expect, it } from 'vitest'
import { parseAddress, parseMember, type Member } from '../../extensions/admin/addresses.ts'
import { serve } from '../../kv/serve.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { cluster, type Cluster } from './cluster.ts'
import { aText, start, stopAll } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { removeDirectory } from '../support/removeDirectory.ts'

afterEach(stopAll)

const change = async (cluster: Cluster, plan: object) => {
  const { ask } = await cluster.leader()
  return ask('/members', { method: 'POST', body: JSON.stringify(plan) })
}

/** Starts two servers, and adds a witness. */
async function withWitness(others = 'w'): Promise<Cluster> {
  const servers = await cluster('ab', others)
  const reply = await change(servers, { witnesses: ['w'], addresses: { w: servers.places['w'] } })
  expect(reply.status).toBe(200)
  return servers
}

describe('a witness', () => {
  it('a witness is listed as one', async () => {
    const cluster = await withWitness()
    const { json } = await (await cluster.leader()).ask('/members')
    expect(json['members']).toMatchObject([
      { role: 'voter' },
      { role: 'voter' },
      { role: 'witness' },
    ])
    const status = await cluster.server('w').ask('/status')
    expect(status).toMatchObject({ status: 200, json: { id: 'w', role: 'follower' } })
    expect(status.json['members']).toEqual(json['members'])
  })

  it('a witness redirects reads of data to the leader', async () => {
    const cluster = await withWitness()
    const leader = await cluster.leader()
    const paths = ['/kv/x', '/kv/x?consistency=stale', '/kv', '/watch', '/members']
    for (const path of paths) {
      expect(await cluster.server('w').ask(path)).toMatchObject({
        status: 307,
        headers: { location: leader.url + path },
        json: { error: 'not-leader', leader: leader.node.id },
      })
    }
    expect((await cluster.server('w').put('x', 'y')).status).toBe(307)
  })

  it('a witness says that it has no data if it knows no leader', async () => {
    const members = ['a', 'b', 'w']
    const adapters = { transport: () => NEVER, storage: memory() }
    const running = await start({ id: 'w', members, witnesses: ['w'], ...adapters })
    expect(await running.ask('/kv/x')).toMatchObject({
      status: 503,
      headers: { 'retry-after': '1' },
      json: { error: 'no-state', outcome: 'none', message: aText },
    })
  })

  it.each([
    ['promoted', 'witness', { voters: ['w'] }],
    ['made a learner', 'witness', { learners: ['w'] }],
    ['a former voter', 'witness', { witnesses: ['b'] }],
  ])('a witness cannot be %s', async (_what, reason, plan) => {
    expect(await change(await withWitness(), plan)).toMatchObject({
      status: 409,
      json: { error: 'change-refused', reason, outcome: 'none' },
    })
  })

  it('a witness is refused if two of them would be a majority', async () => {
    const cluster = await withWitness('wv')
    const follower = (await cluster.leader()).node.id === 'a' ? 'b' : 'a'
    const addresses = { v: cluster.places['v'] }
    const plan = { witnesses: ['v'], remove: [follower], addresses }
    expect(await change(cluster, plan)).toMatchObject({ status: 409, json: { reason: 'full' } })
  })

  it('a witness does not become the leader when the leader is removed', async () => {
    const cluster = await withWitness()
    const { id } = (await cluster.leader()).node
    const other = id === 'a' ? 'b' : 'a'
    const reply = await cluster.server(id).ask(`/members/${id}`, { method: 'DELETE' })
    expect(reply).toMatchObject({ status: 307, json: { leader: other } })
  })
})

/** Servers in this process, with real files and sockets. */
class Servers {
  readonly data = mkdtempSync(join(tmpdir(), 'rxraft-witness-'))
  readonly #running = new Map<string, Subscription>()

  constructor(readonly members: readonly Member[]) {}

  start(id: string): void {
    const { peer, http } = this.members.find((member) => member.id === id)!
    const times = { electionTimeout: [100, 200], heartbeat: 20, diskStall: 30_000 } as const
    const serving$ = serve({
      id,
      cluster: 'test',
      data: join(this.data, id),
      listen: peer,
      ...times,
      http: parseAddress(http.replace('http://', '')),
      members: this.members,
      maxValueBytes: 1024,
      segmentSize: 1 << 20,
      snapshotEntries: 40,
      snapshotTailBytes: 0,
    })
    this.#running.set(id, serving$.subscribe())
  }

  stop(id: string): void {
    this.#running.get(id)?.unsubscribe()
    this.#running.delete(id)
  }

  /** Sends a request, and follows a redirect. */
  async ask(id: string, path: string, put?: string): Promise<string | undefined> {
    const { http } = this.members.find((member) => member.id === id)!
    try {
      const init = put === undefined ? {} : { method: 'PUT', body: put }
      const response = await fetch(http + path, init)
      return response.ok ? await response.text() : undefined
    } catch {
      return undefined
    }
  }

  /** Everything on the disk of a server. */
  bytesOf(id: string): string {
    const directory = join(this.data, id)
    const files = readdirSync(directory).filter((name) => /\.(log|snap|state)$/.test(name))
    return files.map((name) => readFileSync(join(directory, name), 'latin1')).join('')
  }

  end(): Promise<void> {
    for (const { id } of this.members) this.stop(id)
    return removeDirectory(this.data)
  }
}

describe('two servers and a witness, with files and sockets', () => {
  let servers: Servers | undefined
  afterEach(() => servers?.end())

  it('two servers and a witness survive the loss of one server, and the witness has no data on its disk', async () => {
    const ports = await freePorts(6)
    const members = ['a', 'b', 'w'].map((id, i) =>
      parseMember(
        `${id}=127.0.0.1:${ports[2 * i]},http://127.0.0.1:${ports[2 * i + 1]}` +
          (id === 'w' ? ',witness' : ''),
      ),
    )
    const item = (servers = new Servers(members))
    for (const id of 'abw') item.start(id)
    const put = (id: string, n: number) =>
      eventually(() => item.ask(id, `/kv/key${n}`, `secret ${n}`))
    for (let n = 0; n < 60; n++) await put('a', n)
    item.stop('b')
    await put('a', 60)
    item.stop('w')
    item.start('w')
    await put('w', 61)
    item.start('b')
    expect(await eventually(() => item.ask('b', '/kv/key61'))).toBe('secret 61')
    item.stop('a')
    await put('w', 62)
    expect(await eventually(() => item.ask('w', '/kv/key60'))).toBe('secret 60')
    expect(item.bytesOf('b')).toContain('secret')
    expect(item.bytesOf('w')).not.toContain('secret')
  })
})
