import { copyFileSync, rmSync } from 'node:fs'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { DatabaseBehind, Diverged, raft } from 'rxraft'
import { sqlite, SqlError, type SqliteOptions } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { drivers, TABLE, temporaryPath } from './support.ts'

type Options = Partial<SqliteOptions<unknown, unknown, string, unknown>>

describe.each(drivers)('a node with %s', (driver) => {
  /** Returns a function that starts the server, always with the same log and database. */
  function server(id = 'a', members = [id], net = network()) {
    const [path, storage] = [temporaryPath(), memory()]
    return (options: Options = {}) => {
      const machine = sqlite<unknown, unknown, string, unknown>(path, {
        driver,
        migrations: [TABLE],
        apply: (db, v, { version }) => ({
          ...db.get<object>('insert into t (v) values (:v) returning id', { v }),
          version,
        }),
        query: (db, sql) => db.all(sql),
        ...options,
      })
      const tuning = {
        snapshotTailBytes: 1,
        fingerprintEntries: 2,
        heartbeat: 10,
        log: false,
      } as const
      const node = raft({ id, members, machine, storage, transport: net.join(id), ...tuning })
      const failure = lastValueFrom(node.status$).catch((error: unknown) => error)
      const running = node.connect()
      const stop = async () => running[Symbol.asyncDispose]()
      onTestFinished(stop)
      return { node, path, stop, failure, select: (sql: string) => firstValueFrom(node.query(sql)) }
    }
  }

  it('continues after a command with a boolean, and answers a retry after a restart with its first result', async () => {
    const start = server()
    const first = start()
    await expect(first.node.apply(true)).rejects.toHaveProperty('cause', expect.any(SqlError))
    const request = { session: await firstValueFrom(first.node.session()), sequence: 0 }
    await lastValueFrom(first.node.propose('x', { request }))
    await first.stop()
    const { node, select } = start()
    await node.ready()
    expect(await lastValueFrom(node.propose('x', { request }))).toMatchObject({ result: { id: 1 } })
    expect(await select('select v from t')).toEqual([{ v: 'x' }])
  })

  it('runs a new migration only at its entry, and proposes none that fails', async () => {
    const start = server()
    const first = start()
    await first.node.apply('x')
    await first.stop()
    const { node } = start({
      migrations: [TABLE, 'alter table t add w', 'create unique index u on t (v)'],
    })
    expect(await node.apply('x')).toEqual({ id: 2, version: 1 })
    await expect(lastValueFrom(node.upgrade())).rejects.toThrow('migration 3 failed: UNIQUE')
    await lastValueFrom(node.upgrade(2))
    expect(await node.apply('x')).toEqual({ id: 3, version: 2 })
  })

  it("refuses to start without its database, and starts with a copy of another server's", async () => {
    const net = network()
    const [startA, startB] = [server('a', ['a', 'b'], net), server('b', ['a', 'b'], net)]
    const [a, b] = [startA(), startB()]
    await a.node.apply('x')
    await firstValueFrom(a.node.snapshot())
    await b.node.apply('y')
    await Promise.all([a.stop(), b.stop()])
    const removeDatabase = () =>
      ['', '-wal', '-shm'].forEach((ending) => rmSync(a.path + ending, { force: true }))
    removeDatabase()
    const refused = startA()
    expect(await refused.failure).toBeInstanceOf(DatabaseBehind)
    await refused.stop()
    removeDatabase()
    copyFileSync(b.path, a.path)
    startB()
    expect(await startA().node.apply('z')).toMatchObject({ id: 3 })
  })

  it("stops if its fingerprint differs from the leader's", async () => {
    const net = network()
    const servers = ['a', 'b'].map((id) =>
      server(
        id,
        ['a', 'b'],
        net,
      )({
        apply: (db) => db.run('insert into t (v) values (?)', id),
        fingerprint: (db) => db.get<{ v: string }>('select v from t')?.v ?? 0,
      }),
    )
    await Promise.allSettled([1, 2].map((v) => servers[0]!.node.apply(v)))
    expect(await Promise.race(servers.map(({ failure }) => failure))).toBeInstanceOf(Diverged)
  })
})
