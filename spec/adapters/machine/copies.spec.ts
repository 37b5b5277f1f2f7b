import { execFileSync } from 'node:child_process'
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { Proofreader } from '../../../adapters/machine/sqlite/libsql/proofreader.ts'
import { insert, Server } from './servers.ts'
import { drivers, opened, TABLE, temporaryPath } from './support.ts'

/** Copies a closed database, with other bytes at the last place that has these. */
function flipped(path: string, from: string, to: string): string {
  const [bytes, copy] = [readFileSync(path), temporaryPath()]
  bytes.write(to, bytes.lastIndexOf(from), 'latin1')
  writeFileSync(copy, bytes)
  return copy
}

describe.each(drivers)('a database of %s', (driver) => {
  async function closedWith(...sql: string[]): Promise<string> {
    const { machine, transact, path } = await opened(driver)
    await transact(TABLE, insert("'pay 1000'"), ...sql)
    await machine.close()
    return path
  }

  it.each([
    ['create index i on t (v)', 'row 1 missing from index i'],
    [
      'create unique index i on t (v) where v is not null and (id > 0)',
      'row 1 missing from index i',
    ],
    ['create index i on t (lower(v))', 'row 1 missing from index i'],
    // Another version of SQLite can compute another value, on all servers.
    ["create index i on t (printf('%s', v))", undefined],
  ])('is checked with its snapshot, after %s', async (index, finding) => {
    const path = flipped(await closedWith(index), 'pay 1000', 'pay 9')
    const snapshot = await (await opened(driver, path)).machine.snapshot()
    expect(await snapshot.check!()).toBe(finding)
    await snapshot.close()
  })

  it('is recorded as damaged once a command meets an index that lacks a row', async () => {
    const path = flipped(await closedWith('create index i on t (v)'), 'pay 1000', 'pay 9')
    const { transact } = await opened(driver, path)
    await expect(transact('delete from t where id = 1')).rejects.toMatchObject({
      code: 'database-damaged',
    })
  })

  it('is scanned as it was at the call, while transactions continue', async () => {
    const rows = `with recursive n (i) as (select 2 union all select i + 1 from n where i < 3000)
      insert into t select i, i from n`
    const { machine, transact } = await opened(driver, await closedWith(rows))
    const before = await machine.hash!()
    const scanned = machine.scan!(1)
    await transact('update t set v = 0 where id = 3000')
    expect(await scanned).toBe(before)
    expect(await machine.scan!(1)).not.toBe(before)
  })

  it('is locked again after a restart within the process', async () => {
    const { machine, path, transact, ids } = await opened(driver)
    await transact(TABLE)
    await machine.close()
    await machine.open()
    await transact(insert(1))
    // The last connection of a file deletes its WAL, unless another process has a lock.
    const program = `const library = require(process.argv[1])
      const db = new (library.DatabaseSync ?? library)(process.argv[2])
      db.exec('select * from t')
      db.close()`
    execFileSync(process.execPath, ['-e', program, loadDriver(driver).module, path])
    await transact(insert(2))
    expect(await ids()).toEqual([1, 2])
  })

  it('gives no backup with a damaged page, and a lone server goes on', async () => {
    const server = new Server('a', driver)
    await server.start()
    await server.node.apply('create table unused (v)')
    await server.node.apply(insert(1))
    const [{ rootpage }] = (await server.select(
      "select rootpage from sqlite_schema where name = 'unused'",
    )) as [{ rootpage: number }]
    await server.crash()
    const connection = loadDriver(driver).connect(server.path)
    connection.exec('pragma wal_checkpoint(truncate)')
    connection.close()
    writeFileSync(
      server.path,
      readFileSync(server.path).fill(7, (rootpage - 1) * 4096, rootpage * 4096),
    )
    await server.start()
    await expect(buffer(server.node.backup())).rejects.toThrow(
      /the database is damaged.*on another server/,
    )
    await server.notice('database-unsound')
    expect(await server.select()).toEqual([{ v: 1 }])
  })
})

it('a page that a checkpoint has copied wrongly is mended from the WAL', async () => {
  const path = temporaryPath()
  const connection = loadDriver('libsql').connect(path)
  connection.exec(`pragma journal_mode = wal; ${TABLE}; ${insert(1)}; ${insert(2)}`)
  const [, log] = connection.prepare('pragma wal_checkpoint(passive)').rows([])[0]!.map(Number)
  const [main, wal] = [openSync(path, 'r+'), openSync(`${path}-wal`, 'r')]
  onTestFinished(() => void (connection.close(), [main, wal].forEach((fd) => closeSync(fd))))
  const check = () => new Proofreader(path, main, wal).check({ log: log!, checkpointed: log! })
  const sound = readFileSync(path)
  await check()
  writeSync(main, sound, 0, 4096, 4096)
  await expect(check()).rejects.toThrow('1 wrong pages')
  expect(readFileSync(path).equals(sound)).toBe(true)
})
