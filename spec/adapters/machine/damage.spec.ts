import {
  copyFileSync,
  cpSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { DatabaseDamaged, DatabaseInUse, sqlite } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { Wal, WAL_BYTES } from '../../../adapters/machine/sqlite/files/wal.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { drivers, opened, stageAll, TABLE, temporaryPath } from './support.ts'

describe.each(drivers)('the files of %s', (driver) => {
  async function withRow(id = 1) {
    const database = await opened(driver)
    await database.transact(TABLE, `insert into t values (${id}, 1)`)
    await database.machine.commit([['position', Uint8Array.of(1)]])
    return database
  }

  function runOutside(path: string, sql: string): void {
    const connection = loadDriver(driver).connect(path)
    connection.exec(sql)
    connection.close()
  }

  it.each<[string, (path: string) => void]>([
    ['deleted', (path) => rmSync(path)],
    ['without their WAL', (path) => rmSync(`${path}-wal`)],
    ['cut', (path) => truncateSync(`${path}-wal`, 32)],
    ['replaced', (path) => (copyFileSync(path, `${path}2`), renameSync(`${path}2`, path))],
  ])('are not synced when %s', async (_, harm) => {
    const { machine, path } = await withRow()
    harm(path)
    await expect(machine.sync()).rejects.toThrow(DatabaseInUse)
  })

  it.each(['running', 'stopped'])(
    'stay refused after a foreign write to a %s node',
    async (state) => {
      const { machine, path, ids } = await withRow()
      if (state === 'stopped') await machine.close()
      runOutside(path, 'update t set id = 2')
      if (state === 'running') await expect(ids()).rejects.toThrow(DatabaseInUse)
      await machine.close()
      await expect(machine.open()).rejects.toThrow(DatabaseDamaged)
      await expect(machine.open()).rejects.toThrow(`delete ${path}-damaged`)
      rmSync(`${path}-damaged`)
      await machine.open()
      expect(await ids()).toEqual([2])
    },
  )

  const touch = (path: string) => utimesSync(path, 1, 1)

  it.each<[string, (path: string) => void]>([
    ['a new time', touch],
    ['a copy over the same file', (path) => writeFileSync(path, readFileSync(path))],
    ['a reader and a new time', (path) => (runOutside(path, 'select * from t'), touch(path))],
  ])('open without a doubt after %s', async (_, handle) => {
    const { machine, path, ids } = await withRow()
    await machine.close()
    handle(path)
    await machine.open()
    expect([await ids(), machine.openFindings?.doubt]).toEqual([[1], undefined])
  })

  it('are refused after a foreign write that keeps the size, and leaves no WAL', async () => {
    const { machine, path } = await withRow()
    await machine.close()
    runOutside(path, 'update t set id = 2; pragma wal_checkpoint(truncate)')
    await expect(machine.open()).rejects.toThrow('another program wrote to it')
  })

  it.each([
    ['no doubt as an equal', 'select 1', 1, false],
    ['a doubt as an edited', 'update t set id = 2', 2, true],
    ["a doubt as another server's", "update _rxraft set value = x'00'", 1, true],
  ])('open with %s copy', async (_, sql, id, hasDoubt) => {
    const source = await withRow()
    await source.machine.close()
    runOutside(source.path, `${sql}; pragma wal_checkpoint(truncate)`)
    const copy = temporaryPath()
    for (const ending of ['', '-closed']) copyFileSync(source.path + ending, copy + ending)
    touch(copy)
    const { machine, ids } = await opened(driver, copy)
    expect([await ids(), machine.openFindings?.doubt !== undefined]).toEqual([[id], hasDoubt])
  })

  it('open with a doubt after a new time, if they were too large for 0.9 to read at its stop', async () => {
    const { machine, path, transact } = await withRow()
    await transact('update t set v = zeroblob(2e6)')
    await machine.close()
    const bytes = readFileSync(path)
    const record = readFileSync(`${path}-closed`, 'utf8')
    const checksum = `${bytes.length} 4096 ${crc32(bytes.subarray(0, 4096))}`
    writeFileSync(`${path}-closed`, record.replace(/pages .*/, checksum))
    touch(path)
    await machine.open()
    expect(machine.openFindings?.doubt).toContain('no checksum of the whole file')
  })

  it('keep their last rows beside the WAL that the first pass of a copy has left', async () => {
    const { machine, path, transact } = await withRow()
    const copy = temporaryPath()
    copyFileSync(`${path}-wal`, `${copy}-wal`)
    touch(`${copy}-wal`)
    await transact('insert into t values (2, 2)')
    await machine.close()
    for (const ending of ['', '-closed']) copyFileSync(path + ending, copy + ending)
    expect(await (await opened(driver, copy)).ids()).toEqual([1, 2])
  })

  it('keep a WAL that is newer than the record of an earlier stop', async () => {
    const { machine, path, transact } = await withRow()
    const copy = temporaryPath()
    await machine.close()
    for (const ending of ['', '-closed']) copyFileSync(path + ending, copy + ending)
    await machine.open()
    await transact('insert into t values (2, 2)')
    copyFileSync(`${path}-wal`, `${copy}-wal`)
    expect(await (await opened(driver, copy)).ids()).toEqual([1, 2])
  })

  it('can be read and copied while the node is stopped, and keep their driver', async () => {
    const { machine, path } = await withRow()
    await machine.close()
    runOutside(path, 'select * from t')
    const copy = temporaryPath()
    cpSync(dirname(path), dirname(copy), { recursive: true })
    for (const file of [path, copy]) expect(await (await opened(driver, file)).ids()).toEqual([1])
    expect(sqlite(path, { apply() {} }).build).toContain(driver)
  })

  it.each(['transact', 'select'] as const)(
    'are set aside after `%s` has met a damaged page',
    async (call) => {
      const source = await withRow()
      const [{ rootpage }] = (await source.select(
        "select rootpage from sqlite_schema where name = 't'",
      )) as [{ rootpage: number }]
      await source.machine.close()
      const path = temporaryPath()
      const bytes = readFileSync(source.path).fill(7, (rootpage - 1) * 4096, rootpage * 4096)
      writeFileSync(path, bytes)
      const { machine, [call]: run } = await opened(driver, path)
      await expect(run('select v from t')).rejects.toThrow(DatabaseDamaged)
      await machine.close()
      await expect(machine.open()).rejects.toThrow(DatabaseDamaged)
      expect(readFileSync(await machine.discard!()).equals(bytes)).toBe(true)
      expect(await machine.open()).toEqual([])
    },
  )

  it("are refused if they have lost the node's last row, and so its position", async () => {
    const source = await withRow()
    await source.machine.commit([['later position', Uint8Array.of(2)]])
    const [{ rootpage }] = (await source.select(
      "select rootpage from sqlite_schema where name = '_rxraft'",
    )) as [{ rootpage: number }]
    await source.machine.close()
    const bytes = readFileSync(source.path)
    const rowsAt = (rootpage - 1) * 4096 + 3
    bytes.writeUInt16BE(bytes.readUInt16BE(rowsAt) - 1, rowsAt)
    const path = temporaryPath()
    writeFileSync(path, bytes)
    await expect(opened(driver, path)).rejects.toMatchObject({
      code: 'database-damaged',
      message: expect.stringContaining("has lost 1 of rxraft's rows") as string,
    })
  })

  it('shrink while the node runs, and keep temporary data out of memory', async () => {
    const { path, transact, select } = await withRow()
    await transact('update t set v = zeroblob(9e6)')
    await transact('delete from t')
    expect(await select('select page_count < 500 as it from pragma_page_count')).toEqual([
      { it: 1 },
    ])
    await eventually(async () => {
      await transact('insert into t (v) values (1)')
      return statSync(path).size < 2e6
    })
    expect(await select('select * from pragma_temp_store')).toEqual([{ temp_store: 1 }])
  })

  it('of version 0.2 shrink at a start, and keep their row ids', async () => {
    const path = temporaryPath()
    runOutside(
      path,
      `pragma journal_mode = wal; create table _rxraft (key text primary key, value blob not null);
      create table u (v); insert into u values (zeroblob(5e6)), (1); delete from u where rowid = 1`,
    )
    const { select } = await opened(driver, path)
    expect(statSync(path).size).toBeLessThan(1e5)
    expect(await select('select u.rowid, auto_vacuum from u, pragma_auto_vacuum')).toEqual([
      { rowid: 2, auto_vacuum: 2 },
    ])
  })

  it('have a reader that follows a restore and a change of the schema', async () => {
    const [source, { machine, transact }] = [await withRow(1), await withRow(9)]
    const read = () => machine.read((db) => db.get('select * from t'))
    expect(await read()).toEqual({ id: 9, v: 1 })
    const snapshot = await source.machine.snapshot()
    await stageAll(snapshot, machine)
    await snapshot.close()
    void machine.restore()
    expect(await read()).toEqual({ id: 1, v: 1 })
    await transact('alter table t rename v to w')
    expect(await read()).toEqual({ id: 1, w: 1 })
    await machine.close()
    await expect(read()).rejects.toThrow('not open')
  })
})

it('a checkpoint never follows another without a commit, which could then reset the WAL beside it', async () => {
  let passes = 0
  const run = () => Promise.resolve({ log: ++passes * 1e4, checkpointed: passes * 1e4 })
  const wal = new Wal({ run, close: async () => {} }, { excuse: async () => {} })
  for (const commits of [1, 2, 3]) {
    wal.afterCommit(2 * WAL_BYTES)
    await setImmediate()
    expect(passes).toBe(commits)
  }
})
