import { filter, firstValueFrom, lastValueFrom } from 'rxjs'
import { Diverged, raft } from 'rxraft'
import { sqlite, SqlError, type SqliteOptions } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { plainSqlite } from './plain.ts'
import { insert, Server } from './servers.ts'
import { drivers, TABLE, temporaryPath } from './support.ts'
import { LONG } from '../../support/releaseTier.ts'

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

  it(
    'refuses reads if its fingerprint differs, until it has the database of the other server',
    LONG,
    async () => {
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
      const [a, b] = [servers[0]!, servers[1]!]
      await firstValueFrom(
        b.node.status$.pipe(filter(({ difference }) => difference !== undefined)),
      )
      await expect(b.select('select 1')).rejects.toBeInstanceOf(Diverged)
      expect(await lastValueFrom(b.node.verify())).toMatchObject({ groups: [['a'], ['b']] })
      await lastValueFrom(b.node.repair({ from: 'a' }))
      expect(await lastValueFrom(a.node.verify())).toMatchObject({ isEqual: true })
      expect(await b.select('select distinct v from t')).toEqual([{ v: 'a' }])
    },
  )

  it.each([
    'table "t t" (k, v)',
    'table "t t" (k, v, primary key (k, v)) without rowid',
    'virtual table "t t" using fts5(k, v)',
  ])('hashes every row of %s, in any order', async (table) => {
    const hashOf = async (values: readonly number[]) => {
      const machine = sqlite<number, unknown>(temporaryPath(), {
        driver,
        migrations: [`create ${table}`],
        apply: (db, v) => db.run('insert into "t t" values (1, ?)', v),
      })
      await machine.open()
      onTestFinished(async () => machine.close())
      await machine.upgrade!(1)
      await machine.apply(values.map((command) => ({ index: 1, term: 1, command })))
      await machine.commit([['own row', Uint8Array.of(values[0]!)]])
      return machine.hash!()
    }
    const values = Array.from({ length: 300 }, (_, i) => i)
    const hash = await hashOf(values)
    expect(await hashOf([...values].reverse())).toBe(hash)
    expect(await hashOf([...values.slice(0, -1), 300])).not.toBe(hash)
  })
})

it('a transaction goes on past the entries where servers compare, and has the same sum', async () => {
  const sums = [2, 1_024].map(async (fingerprintEntries) => {
    const server = new Server('a', drivers[0]!)
    await server.start({ commitDelay: 60_000, settings: { fingerprintEntries } })
    await server.node.apply('select 1')
    await Promise.all([1, 2, 3, 4, 5].map((v) => server.node.apply(insert(v))))
    const outside = plainSqlite(server.path, drivers[0])
    expect((await outside.contents()).data).toEqual({ t: [] })
    outside.close()
    return server.changeSum()
  })
  const [often, once] = await Promise.all(sums)
  expect(often).toBe(once)
  expect(often).not.toBe(0)
})
