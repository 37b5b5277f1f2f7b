import { buffer } from 'node:stream/consumers'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { raft, restoreCluster, type Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { network } from 'rxraft/transport/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { LATEST_LEVEL } from '../../lib/protocol/additions/levels/levels.ts'
import { insert, Server, startAll, threeServers } from '../adapters/machine/servers.ts'
import { oldLibrary } from '../e2e/oldSqlite.ts'
import type { Release } from '../../tools/rig/released.ts'
import { levelOf } from '../support/levelOf.ts'
import { longUnless } from '../support/releaseTier.ts'

const RELEASES: readonly Release[] = ['0.2', '101af34', '620b42d']
const REFUSAL = new RegExp(`version 3[\\d.]+|format ${LATEST_LEVEL + 1}.*upgrade rxraft`)
/** Release 0.3 runs it, and each server stores the size of its own file. */
const DISGUISED = "insert into t (v) select count(*) from 'pragma_page_count'"

/** Servers of a reducer in virtual time, with the messages of production. `a` campaigns first. */
function reducers(members: readonly string[], machineOptions: object = {}) {
  const clock = new VirtualClock()
  const net = network({ scheduler: clock })
  const storages = new Map<string, Storage>(members.map((id) => [id, memory()]))
  const machine = {
    initial: 0,
    apply: (sum: number, by: number) => [sum + by, sum + by] as const,
    query: (sum: number) => sum,
    ...machineOptions,
  }
  const pass = (): void => clock.runUntil(clock.now() + 2_000)
  function start(id: string, create = raft) {
    const node = create({
      ...{ id, members, machine, storage: storages.get(id)!, transport: net.join(id) },
      ...{ scheduler: clock, turnScheduler: clock, random: () => members.indexOf(id) / 3 },
      ...{ snapshotTailBytes: 0, log: false as const },
      ...(create === raft && { shortcuts: true }),
    })
    const server = { node, failure: undefined as unknown, running: node.connect(), add }
    node.status$.subscribe({ error: (error: unknown) => (server.failure = error) })
    onTestFinished(() => server.running.unsubscribe())
    function add(by: number): number | undefined {
      let sum: number | undefined
      node.propose(by).subscribe((step) => 'result' in step && (sum = step.result))
      pass()
      return sum
    }
    return server
  }
  return { start, pass, storages }
}

for (const release of RELEASES)
  describe(`beside ${release}`, longUnless(release === '0.2'), () => {
    it.each([
      ['log', {}],
      ['log', { version: 7, clock: true }],
      ['snapshot', { version: 7 }],
    ])("a rollback stops at a new reducer's %s, and harms nothing: %j", async (kind, options) => {
      const { raft: old } = await oldLibrary(release)
      const { start, pass } = reducers(['a'], options)
      const first = start('a')
      pass()
      expect(first.add(1)).toBe(1)
      if (kind === 'snapshot') first.node.snapshot().subscribe()
      pass()
      first.running.unsubscribe()

      const rolledBack = start('a', old)
      pass()
      expect(rolledBack.failure).toMatchObject({ code: 'unknown-version' })
      expect(String(rolledBack.failure)).toMatch(REFUSAL)

      const again = start('a')
      pass()
      expect([again.add(2), levelOf(again.node)]).toEqual([3, LATEST_LEVEL])
      expect(await firstValueFrom(again.node.status$)).toMatchObject({
        machineVersion: 'version' in options ? 7 : 0,
      })
    })

    it.each(['log', 'database'])('a rollback stops at a new %s of SQLite', async (kind) => {
      const server = new Server('a', 'libsql')
      await server.start()
      await server.node.apply(insert(1))
      await server.stop()
      if (kind === 'log') server.removeDatabase()
      await server.start({ library: await oldLibrary(release) })
      expect(String(await server.failure)).toMatch(REFUSAL)
      await server.start()
      expect(await server.select()).toEqual([{ v: 1 }])
    })

    it('a member that takes part in the first election keeps the cluster at its level', async () => {
      const { raft: old } = await oldLibrary(release)
      const { start, pass } = reducers([...'abc'])
      const [a, b, c] = [start('a'), start('b'), start('c', old)]
      pass()
      expect(await firstValueFrom(a.node.role$)).toMatchObject({ role: 'leader' })
      expect([a.add(1), levelOf(b.node), c.failure]).toEqual([1, 0, undefined])
    })

    it('a member that starts after the first election stops, and follows once it is upgraded', async () => {
      const { raft: old } = await oldLibrary(release)
      const { start, pass } = reducers([...'abc'])
      const [a] = [start('a'), start('b')]
      pass()
      const late = start('c', old)
      expect(a.add(1)).toBe(1)
      expect(late.failure).toMatchObject({ code: 'unknown-version', index: 1 })
      const c = start('c')
      pass()
      expect([levelOf(c.node), c.failure]).toEqual([LATEST_LEVEL, undefined])
    })
  })

describe('beside 0.3', () => {
  it('a new SQLite cluster with such a voter has its rules', async () => {
    const library = await oldLibrary('620b42d')
    const [a, b] = threeServers('libsql')
    await b.start({ library, settings: { electionTimeout: [60_000, 90_000] } })
    await a.start()
    await a.node.apply(DISGUISED)
    expect([await b.select(), levelOf(a.node)]).toEqual([[{ v: 1 }], 1])
  })

  it('an upgraded cluster keeps its rules and its way back, until it is sealed', async () => {
    const old = { library: await oldLibrary('620b42d') }
    const servers = threeServers('libsql')
    const [a, , c] = servers
    await startAll(servers, old)
    await lastValueFrom(a.node.seal(2))
    for (const server of servers) await server.start()
    await a.node.apply(DISGUISED)
    await c.start(old)
    await c.node.apply(DISGUISED)
    expect(levelOf(a.node)).toBe(2)

    await c.start()
    await lastValueFrom(a.node.seal(3))
    await expect(a.node.apply(DISGUISED)).rejects.toThrow('differs between servers')
    await c.select()
    await c.stop()
    c.removeDatabase()
    await c.start(old)
    expect(await c.failure).toMatchObject({ version: 3_000_000_000_000_002 })
    await c.start()
    expect(await c.select()).toEqual([{ v: 1 }, { v: 1 }])
  })

  it('a seal waits for such a member', async () => {
    const { raft: old } = await oldLibrary('620b42d')
    const { start, pass } = reducers([...'abc'])
    const [a, , c] = [start('a'), start('b'), start('c', old)]
    pass()
    a.node.seal(3).subscribe()
    for (let i = 0; i < 5; i++) pass()
    expect([levelOf(a.node), c.failure]).toEqual([0, undefined])
    c.running.unsubscribe()
    start('c')
    pass()
    expect(levelOf(a.node)).toBe(3)
  })

  async function restored(isByOld: boolean) {
    const library = await oldLibrary('620b42d')
    const [source, server] = [new Server('a', 'libsql'), new Server('a', 'libsql')]
    await source.start({ library })
    await source.node.apply(insert(1))
    const backup = await buffer(source.node.backup())
    await (isByOld ? library.restoreCluster : restoreCluster)(server.storage, { backup })
    return { server, library }
  }

  it('it stops at a database that this release has restored', async () => {
    const { server, library } = await restored(false)
    await server.start({ library })
    expect(String(await server.failure)).toMatch(REFUSAL)
    await server.start()
    expect([await server.select(), levelOf(server.node)]).toEqual([[{ v: 1 }], LATEST_LEVEL])
  })

  it('a database that it has restored keeps the level that its own servers give it', async () => {
    const { server } = await restored(true)
    await server.start()
    expect([await server.select(), levelOf(server.node)]).toEqual([[{ v: 1 }], 1])
  })
})
