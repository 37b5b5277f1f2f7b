import {
  copyFileSync,
  readdirSync,
  readlinkSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { ConfigError } from 'rxraft'
import { ConstraintViolated, DatabaseInUse, sqlite, SqlError } from 'rxraft/machine/sqlite'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type Libsql from 'libsql'
import { sealStaged } from '../../../adapters/machine/sqlite/files/copies.ts'
import { Waits } from '../../../adapters/machine/sqlite/files/waits.ts'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { WAL_BYTES } from '../../../adapters/machine/sqlite/files/wal.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { drivers, opened, stageAll, TABLE, temporaryPath } from './support.ts'

const insert = (id: number | null, bytes = 0) => `insert into t values (${id}, zeroblob(${bytes}))`

/** Copies the files as `kill -9` leaves them. */
function crashImage(path: string, endings = ['', '-wal']): string {
  const copy = temporaryPath()
  for (const ending of endings) copyFileSync(path + ending, copy + ending)
  return copy
}

describe.each(drivers)('a database with %s', (driver) => {
  function otherProgram(path: string) {
    const connection = loadDriver(driver).connect(path)
    onTestFinished(() => connection.close())
    return connection
  }

  async function withRow(id: number) {
    const database = await opened(driver)
    await database.transact(TABLE, insert(id))
    return database
  }

  it('refuses a second node, also through a link', async () => {
    const { path } = await opened(driver)
    const link = temporaryPath()
    symlinkSync(path, link)
    await expect(opened(driver, link)).rejects.toThrow(DatabaseInUse)
  })

  it('opens while the node before still closes', async () => {
    const { machine, path } = await withRow(1)
    void machine.close()
    expect(await (await opened(driver, path)).ids()).toEqual([1])
  })

  it('is one whole file after it is closed', async () => {
    const { machine, path } = await withRow(1)
    await machine.close()
    expect(await (await opened(driver, crashImage(path, ['']))).ids()).toEqual([1])
  })

  it('stops after a write of another program', async () => {
    const { path, transact } = await withRow(1)
    otherProgram(path).exec(insert(2))
    await expect(transact(insert(3))).rejects.toThrow(DatabaseInUse)
  })

  it('refuses files that it did not create, and leaves them as they are', async () => {
    const [foreign, text] = [temporaryPath(), temporaryPath()]
    otherProgram(foreign).exec(TABLE)
    writeFileSync(text, 'some text')
    const before = readFileSync(foreign)
    await expect(opened(driver, foreign)).rejects.toThrow('rxraft did not create')
    await expect(opened(driver, text)).rejects.toThrow(`${text}: file is not a database`)
    expect(readFileSync(foreign).equals(before)).toBe(true)
    expect(readFileSync(text, 'utf8')).toBe('some text')
  })

  it('lets queries read the clock, but not write', async () => {
    const { select, ids } = await withRow(1)
    expect(await select(`select date('now') > '2000' as v`)).toEqual([{ v: 1 }])
    for (const sql of [
      'delete from t',
      'with x as (select 1) delete from t',
      'begin',
      'pragma query_only = off',
    ]) {
      await expect(select(sql)).rejects.toThrow(SqlError)
    }
    expect(await ids()).toEqual([1])
  })

  it('enforces foreign keys', async () => {
    const { transact } = await withRow(1)
    const [, error] = await transact('create table u (a references t)', 'insert into u values (2)')
    expect(error).toBeInstanceOf(ConstraintViolated)
  })

  it('migrates only in an upgrade, and queries then see the new columns', async () => {
    const { machine, transact, select } = await opened(driver, undefined, [
      TABLE,
      (db) => db.exec('alter table t add w default 2'),
      'drop table u',
    ])
    await expect(select('select * from t')).rejects.toThrow('no such table')
    await machine.upgrade!(1)
    await transact('insert into t values (1, 1)')
    await machine.rehearse!(1, 2)
    await expect(async () => machine.rehearse!(1, 3)).rejects.toThrow(
      'migration 3 failed: no such table: u',
    )
    await machine.upgrade!(2)
    expect(await select('select * from t')).toEqual([{ id: 1, v: 1 }])
    await transact()
    expect(await select('select * from t')).toEqual([{ id: 1, v: 1, w: 2 }])
  })

  it('opens at an earlier commit if its WAL has lost its end or has a hole', async () => {
    const { machine, path } = await withRow(0)
    const from = statSync(`${path}-wal`).size
    for (let id = 1; id <= 9; id++) {
      await machine.apply([{ index: id, term: 1, command: (db) => db.run(insert(id, 3000)) }])
      await machine.commit([['position', Uint8Array.of(id)]])
    }
    const wal = readFileSync(`${path}-wal`)
    const at = (from + wal.length) >> 1
    for (const damaged of [
      wal.subarray(0, -1),
      wal.subarray(0, at),
      Buffer.from(wal).fill(1, at, at + 512),
    ]) {
      const copy = crashImage(path)
      writeFileSync(`${copy}-wal`, damaged)
      const { rows, ids } = await opened(driver, copy)
      const position = rows[0]![1][0]!
      expect(position).toBeLessThan(9)
      expect(await ids()).toEqual([...Array(position + 1).keys()])
    }
  })

  it('keeps a snapshot as it was while the WAL grows, and shortens the WAL afterwards', async () => {
    const [source, target] = [await withRow(1), await withRow(9)]
    const snapshot = await source.machine.snapshot()
    await source.transact(insert(2, 4 * WAL_BYTES))
    await stageAll(snapshot, target.machine)
    await snapshot.close()
    await target.machine.restore()
    expect(await target.ids()).toEqual([1])
    await eventually(async () => {
      await source.transact(insert(null))
      return statSync(`${source.path}-wal`).size <= WAL_BYTES
    })
    expect(await source.select('select * from pragma_integrity_check')).toEqual([
      { integrity_check: 'ok' },
    ])
  })

  it('gives a whole snapshot while another program reads an older state', async () => {
    const [source, target] = [await withRow(1), await withRow(9)]
    otherProgram(source.path).exec('begin; select 1 from t limit 0')
    await source.transact(insert(2, 20_000))
    const snapshot = await source.machine.snapshot()
    await source.transact(insert(3))
    await stageAll(snapshot, target.machine)
    await snapshot.close()
    await target.machine.restore()
    expect(await target.ids()).toEqual([1, 2])
  })

  it('is the old or the new one after a kill at each step of a restore, and answers during it', async () => {
    const [source, target] = [await withRow(1), await withRow(9)]
    const snapshot = await source.machine.snapshot()
    await stageAll(snapshot, target.machine)
    const staged = await snapshot.read(0, snapshot.size)
    await snapshot.close()
    for (const step of ['staged', 'sealed', 'without WAL']) {
      const path = crashImage(target.path)
      writeFileSync(`${path}-staged`, staged)
      if (step !== 'staged') await sealStaged(path, loadDriver(driver), new Waits(path))
      if (step === 'without WAL') rmSync(`${path}-wal`)
      expect(await (await opened(driver, path)).ids()).toEqual(step === 'staged' ? [9] : [1])
      expect(readdirSync(dirname(path)).join()).not.toMatch(/staged|restored/)
    }
    const restored = target.machine.restore()
    while ((await target.ids())[0] === 9) await new Promise(setImmediate)
    await restored
  })

  it('keeps its new WAL when the connections from before a restore are garbage collected', async () => {
    const { machine, path, transact } = await withRow(1)
    const snapshot = await machine.snapshot()
    await stageAll(snapshot, machine)
    await snapshot.close()
    await machine.restore()
    await transact(insert(2))
    setFlagsFromString('--expose-gc')
    runInNewContext('gc()')
    await new Promise(setImmediate)
    await transact(insert(3))
    expect(await (await opened(driver, crashImage(path))).ids()).toEqual([1, 2, 3])
  })

  it.runIf(process.platform === 'linux')(
    'has closed the file that a restore replaces',
    async () => {
      const { machine, path } = await withRow(1)
      await machine.read((db) => db.all('select * from t'))
      const snapshot = await machine.snapshot()
      await stageAll(snapshot, machine)
      await snapshot.close()
      await machine.restore()
      const open = readdirSync('/proc/self/fd').flatMap((fd) => {
        try {
          return readlinkSync(`/proc/self/fd/${fd}`)
        } catch {
          return []
        }
      })
      expect(open).toContain(path)
      expect(open.filter((name) => name.startsWith(path) && name.endsWith('(deleted)'))).toEqual([])
    },
  )

  it('stays as it is if the staged bytes are no whole snapshot', async () => {
    const { machine, ids } = await withRow(1)
    await machine.stage(new Uint8Array(100), 0)
    await expect(machine.restore()).rejects.toThrow('no whole snapshot')
    expect(await ids()).toEqual([1])
  })
})

describe('sqlite()', () => {
  const apply = () => {}

  it.each<[string, unknown, unknown]>([
    ['path', ':memory:', { apply }],
    ['apply', 'a.db', undefined],
    ['query', 'a.db', { apply, query: 'select 1' }],
    ['driver', 'a.db', { apply, driver: 'sqlite3' }],
    ['migrations', 'a.db', { apply, migrations: TABLE }],
    ['migrations[1]', 'a.db', { apply, migrations: [TABLE, 5] }],
  ])('names a wrong %s', (option, path, options) => {
    const create = () => sqlite(path as string, options as never)
    expect(create).toThrow(ConfigError)
    expect(create).toThrow(`${option} is`)
  })

  it('refuses a migration that breaks a rule only when it runs, because the data may have it', async () => {
    const { machine } = await opened('libsql', undefined, ['vacuum', '\nselect current_timestamp'])
    expect(() => machine.upgrade!(2)).toThrow(
      /use the driver node:sqlite or better-sqlite3.*line 2/,
    )
  })

  it('refuses a driver whose SQLite is too old', () => {
    const { prototype } = createRequire(import.meta.url)('libsql') as typeof Libsql
    const prepare = Reflect.get(prototype, 'prepare')
    const old = vi.spyOn(prototype, 'prepare').mockImplementation(function (this: Libsql.Database) {
      return prepare.call(this, "select '3.42.0'")
    })
    onTestFinished(() => old.mockRestore())
    expect(() => sqlite('a.db', { apply, driver: 'libsql' })).toThrow('it has SQLite 3.42.0')
  })
})
