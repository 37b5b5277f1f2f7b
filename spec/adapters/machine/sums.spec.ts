import { cpSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Diverged, ReplayDiffers } from 'rxraft'
import { sqlite, type Database } from 'rxraft/machine/sqlite'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Code } from '../../deploys/edit.ts'
import { Servers } from '../../deploys/servers.ts'
import { drivers, inMemory, TABLE, temporaryPath, type Command } from './support.ts'

describe.each(drivers)('the sum of changes with %s', (driver) => {
  const BEFORE = `${TABLE}; insert into t values (1, 'a'), (2, 'b')`
  function sumAfter(commands: readonly (string | Command)[], level = 8, isOneByOne = false) {
    const { writer, apply } = inMemory(driver, [], level)
    let sum = 0
    for (const command of [BEFORE, ...commands]) {
      apply(typeof command === 'string' ? (db) => db.exec(command) : command)
      if (!isOneByOne) continue
      sum += writer.changes()
      writer.commit()
    }
    return (sum + writer.changes()) >>> 0
  }
  const long = (middle: string) => `printf('%.3000c', 'x') || '${middle}' || printf('%.3000c', 'x')`

  it.each([
    ['an empty table', 'create table u (v)', 'select 1'],
    ['the columns of a table', 'create table u (v)', 'create table u (w)'],
    ['an index', 'create index i on t (v)', 'create unique index i on t (v)'],
    ['a view', 'create view w as select 1', 'create view w as select 2'],
    ['a default', 'alter table t add w default 1', 'alter table t add w default 2'],
    ['the rows of a new table', 'create table u as select 1 v', 'create table u as select 2 v'],
    ['a dropped table', 'drop table t', 'select 1'],
    ['a virtual table', 'create virtual table f using fts5(a)', 'select 1'],
    [
      'the middle of a new value',
      ...['a', 'b'].map((it) => `insert into t (v) values (${long(it)})`),
    ],
    ['the middle of a changed value', ...['a', 'b'].map((it) => `update t set v = ${long(it)}`)],
  ])('covers %s from level 8 on', (_, one, other) => {
    expect(sumAfter([one])).not.toBe(sumAfter([other]))
    expect(sumAfter([one], 8, true)).toBe(sumAfter([one]))
    expect(sumAfter([one], 7)).toBe(sumAfter([other], 7))
  })

  const failing: Command = (db) => {
    db.exec('create table u as select * from t; drop table t')
    throw new Error('undone')
  }
  const tryDrop: Command = (db) => expect(() => db.exec('drop table t')).toThrow('FOREIGN KEY')
  const CHILD = 'create table c (t references t); insert into c values (1)'

  it.each<[string, (string | Command)[], string[]]>([
    ['spelling', ['CREATE TABLE IF NOT EXISTS "u" (\n v -- any\n)'], ['create table u (v)']],
    [
      'a table that comes and goes',
      ['create table u as select * from t', 'update u set v = 1', 'drop table u'],
      [],
    ],
    [
      'the way to the rows',
      ['create table u as select v from t'],
      ['create table u (v); insert into u select v from t'],
    ],
    ['a table that is there', ['create table if not exists t as select 1'], []],
    ['a failed command', [failing], []],
    ['a failed statement', [CHILD, tryDrop], [CHILD]],
    ['statistics', ['analyze'], []],
    [
      'the size of a read',
      ['insert into t (v) values (zeroblob(3e6)), (zeroblob(3e6)), (1)'],
      ['insert into t values (3, zeroblob(3e6)), (4, zeroblob(3e6)), (5, 1)'],
    ],
  ])('does not depend on %s', (_, one, other) => {
    expect([sumAfter(one), sumAfter(one, 8, true)]).toEqual([sumAfter(other), sumAfter(other)])
  })
})

/** Its commands add to one number. A release has a factor for the command 13. */
const release =
  (factor: number, { commitDelay = 20, later = [] as string[] } = {}): Code =>
  (path: string) =>
    sqlite(path, {
      commitDelay,
      migrations: ['create table t (n); insert into t values (0)', ...later],
      apply: (db: Database, by: unknown) =>
        db.run('update t set n = n + ?', by === 13 ? factor * by : Number(by)).changes,
      query: (db, _: unknown) => db.get<{ n: number }>('select n from t')!.n,
    }) as unknown as ReturnType<Code>

async function serving(factors: Readonly<Record<string, number>>) {
  const [ids, directory] = [Object.keys(factors), dirname(temporaryPath())]
  const servers = new Servers(ids, directory)
  onTestFinished(() => servers.close())
  for (const id of ids) servers.launch(id, release(factors[id]!))
  for (const id of ids) await servers.started(id)
  const read = (id: string) => servers.finish(servers.at(id).node.query(null), 'a read')
  const apply = (by: number) => servers.finish(servers.at('a').node.propose(by), 'a command')
  return { servers, directory, read, apply }
}

describe('a server whose database differs', () => {
  it.each<[string, Record<string, number>, string[], string?]>([
    ['one of three', { a: 1, b: 1, c: 2 }, ['c']],
    ['three that all differ', { a: 1, b: 2, c: 3 }, ['a', 'b', 'c']],
    ['two', { a: 1, b: 2 }, ['a', 'b']],
    ['two beside one that is down', { a: 1, b: 2, c: 1 }, ['a', 'b'], 'c'],
  ])(
    'refuses its callers within a second, in an idle cluster: %s',
    async (_, factors, differing, down) => {
      const { servers, read } = await serving(factors)
      if (down !== undefined) await servers.stop(down)
      await servers.time.pass(1_000)
      ;(await servers.leader()).propose(13).subscribe()
      await servers.time.pass(1_000)
      expect(Object.keys(factors).filter((id) => servers.at(id).differs)).toEqual(differing)
      await expect(read(differing[0]!)).rejects.toThrow(Diverged)
    },
  )

  it('refuses them within a second under load, while the servers end their transactions at other entries', async () => {
    const directory = dirname(temporaryPath())
    const servers = new Servers([...'abc'], directory, { fingerprintEntries: 1 << 20 })
    onTestFinished(() => servers.close())
    for (const id of 'ab') servers.launch(id, release(1))
    servers.launch('c', (path) => Object.assign(release(2)(path), { commitDelay: 97 }))
    for (const id of 'abc') await servers.started(id)
    const leader = await servers.leader()
    const { clock } = servers.time
    for (let ms = 0; ms < 1_000; ms++)
      clock.schedule(() => leader.propose(ms === 0 ? 13 : 1).subscribe({ error: () => {} }), ms)
    await servers.time.pass(990)
    expect([...'abc'].filter((id) => servers.at(id).differs)).toEqual(['c'])
  })
})

it('a start that its peers outvote does not claim that its database is unchanged', async () => {
  const { servers, directory, apply } = await serving({ a: 1, b: 1, c: 1 })
  await servers.stop('c')
  await servers.time.pass(1_000)
  await apply(13)
  await servers.time.rest()
  rmSync(join(directory, 'c.db'))
  servers.launch('c', release(2))
  const { peers, message } = (await servers.started('c')).error as ReplayDiffers
  expect(peers).not.toEqual([])
  expect(message).toContain('This server stops, and keeps its log')
  expect(message).toContain('If it still stops then, move its database away')
})

describe('a lone server whose handler is edited', () => {
  /** The process ends right after the result, before the commit. */
  async function killed() {
    const serves = await serving({ a: 1 })
    const { servers, directory } = serves
    await serves.apply(1)
    await serves.read('a')
    const image = dirname(temporaryPath())
    servers
      .at('a')
      .node.apply(13)
      .then(
        () => cpSync(directory, image, { recursive: true }),
        () => {},
      )
    await servers.time.pass(100)
    await servers.stop('a')
    await servers.time.rest()
    rmSync(directory, { recursive: true })
    cpSync(image, directory, { recursive: true })
    return serves
  }

  async function start(servers: Servers, ...code: Parameters<typeof release>) {
    servers.launch('a', release(...code))
    return (await servers.started('a')).error
  }

  it('stops if it has to run an acknowledged command again, and the old code goes on', async () => {
    const { servers, read } = await killed()
    for (const factor of [2, 3]) expect(await start(servers, factor)).toBeInstanceOf(ReplayDiffers)
    expect(await start(servers, 1)).toBeUndefined()
    expect(await read('a')).toBe(14)
    await servers.stop('a')
    expect(await start(servers, 2)).toBeUndefined()
    expect(await read('a')).toBe(14)
  })

  it('goes on with the value that its error names', async () => {
    const { servers, read } = await killed()
    servers.options = { acceptLossUpTo: ((await start(servers, 2)) as ReplayDiffers).index }
    expect(await start(servers, 2)).toBeUndefined()
    expect([await read('a'), servers.warnings.at(-1)]).toEqual([27, 'a loss-accepted'])
  })

  it('stops if it has to build its database anew', async () => {
    const { servers, directory, apply, read } = await serving({ a: 1 })
    await apply(13)
    await servers.stop('a')
    await servers.time.rest()
    rmSync(join(directory, 'a.db'))
    expect(await start(servers, 2)).toBeInstanceOf(ReplayDiffers)
    expect(await start(servers, 1)).toBeUndefined()
    expect(await read('a')).toBe(13)
  })

  it.each([0, 20])(
    'commits nothing before it stops, across several starts in its log, with a commitDelay of %d',
    async (commitDelay) => {
      const { servers, directory, apply, read } = await serving({ a: 1 })
      await apply(13)
      await servers.stop('a')
      await start(servers, 1)
      await apply(1)
      await servers.stop('a')
      await servers.time.rest()
      rmSync(join(directory, 'a.db'))
      expect(await start(servers, 2, { commitDelay })).toBeInstanceOf(ReplayDiffers)
      expect(await start(servers, 1, { commitDelay })).toBeUndefined()
      expect(await read('a')).toBe(14)
    },
  )

  it('names the way back if a migration has committed the other effects', async () => {
    const { servers, directory, apply, read } = await serving({ a: 1 })
    const migrated = { later: ['create table u (v)'] }
    await apply(13)
    await servers.stop('a')
    await start(servers, 1, migrated)
    await servers.finish(servers.at('a').node.upgrade(), 'the upgrade')
    await apply(1)
    await servers.stop('a')
    const moveDatabase = async () => {
      await servers.time.rest()
      renameSync(join(directory, 'a.db'), join(directory, 'moved.db'))
    }
    await moveDatabase()
    for (const factor of [2, 1]) {
      const { message } = (await start(servers, factor, migrated)) as ReplayDiffers
      expect(message).toContain('If that stops too, move the database away')
      expect(message).not.toContain('changed nothing')
    }
    await moveDatabase()
    expect(await start(servers, 1, migrated)).toBeUndefined()
    expect(await read('a')).toBe(14)
  })
})
