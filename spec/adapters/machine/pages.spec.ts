// @module-tag long
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  cpSync,
  existsSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { DatabaseDamaged } from 'rxraft/machine/sqlite'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { readPages } from '../../../adapters/machine/sqlite/pages/firstRead.ts'
import { Pages } from '../../../adapters/machine/sqlite/pages/pages.ts'
import { StoredSums } from '../../../adapters/machine/sqlite/pages/storedSums.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { insert, leaderOf, Server, startAll, threeServers } from './servers.ts'
import { drivers, opened, TABLE, temporaryPath } from './support.ts'

const [OLD, NEW] = ['in the main file', 'in the WAL']

/** Another process writes, because closing a file here would release SQLite's locks on it. */
function flip(path: string, place: string | number): void {
  const program = `const fs = require('fs'), [path, place] = JSON.parse(process.argv[1])
    const bytes = fs.readFileSync(path), at = typeof place === 'string' ? bytes.lastIndexOf(place) : place
    fs.writeSync(fs.openSync(path, 'r+'), Buffer.of(bytes[at] ^ 1), 0, 1, at)`
  execFileSync(process.execPath, ['-e', program, JSON.stringify([path, place])], { env: {} })
}

function descriptorsOf(path: string) {
  const open = (ending: string) => openSync(path + ending, 'r+')
  const fds = { main: open(''), wal: open('-wal'), shm: open('-shm'), sums: open('-sums') }
  onTestFinished(() => Object.values(fds).forEach((fd) => closeSync(fd)))
  return fds
}

describe.each(drivers)('the pages of %s', (driver) => {
  /** Has one value in each file. */
  async function running() {
    const database = await opened(driver)
    const { machine, transact } = database
    await transact(TABLE, 'create table u (v)', insert(`'${OLD}'`))
    await machine.commit([['position', Uint8Array.of(1)]])
    await machine.close()
    await machine.open()
    await transact(`insert into u values ('${NEW}')`)
    await machine.commit([['position', Uint8Array.of(2)]])
    return database
  }

  /** The files as a killed process leaves them. */
  function crashed(path: string): string {
    const copy = temporaryPath()
    cpSync(dirname(path), dirname(copy), { recursive: true })
    return copy
  }

  /** A database whose commits and checkpoints the test makes itself. */
  async function withoutMachine() {
    const path = crashed((await running()).path)
    const found = await readPages(path)
    const connection = loadDriver(driver).connect(path)
    connection.exec('select 1 from t')
    const pages = new Pages(path, descriptorsOf(path), found)
    onTestFinished(() => connection.close())
    await pages.begin()
    return { path, connection, pages }
  }

  const checkpointOutside = (path: string) => {
    const connection = loadDriver(driver).connect(path)
    connection.exec('pragma wal_checkpoint(passive)')
    connection.close()
  }

  it.each([
    ['a value', OLD],
    ['the header', 60],
    ["the node's rows", 'position'],
  ])('a flipped bit in %s is found at the start after a crash', async (_, place) => {
    const { machine, path } = await running()
    // The WAL must not have these pages.
    await machine.close()
    await machine.open()
    const copy = crashed(path)
    flip(copy, place)
    await expect(opened(driver, copy)).rejects.toThrow(/its page \d has changed/)
  })

  it('two flipped bits are found after a crash in the middle of the work', async () => {
    const copy = crashed((await running()).path)
    for (const place of [OLD, 60]) flip(copy, place)
    await expect(opened(driver, copy)).rejects.toThrow(DatabaseDamaged)
  })

  it.each([
    ['with its sums', () => {}],
    ['without its sums', (path: string) => rmSync(`${path}-sums`)],
  ])('a flipped bit with the old time is found after a stop, %s', async (_, harm) => {
    const { machine, path } = await running()
    await machine.close()
    const time = `${path}.time`
    execFileSync('touch', ['-r', path, time])
    flip(path, OLD)
    execFileSync('touch', ['-r', time, path])
    harm(path)
    await expect(machine.open()).rejects.toThrow('Keep the file, and restore a backup')
    await expect(machine.open()).rejects.toThrow(DatabaseDamaged)
    rmSync(`${path}-damaged`)
    await machine.open()
  })

  it.each([
    ['', OLD],
    ['-wal', NEW],
  ])(
    'a bit that flips in the file "%s" of a running machine reaches no caller',
    async (ending, value) => {
      const { machine, path, select, transact } = await running()
      flip(path + ending, value)
      await expect(select('select v from t union select v from u')).rejects.toThrow(DatabaseDamaged)
      await expect(machine.read((db) => db.all('select v from t'))).rejects.toThrow(DatabaseDamaged)
      await expect(transact('update t set v = v')).rejects.toThrow(DatabaseDamaged)
      await machine.close()
      await expect(machine.open()).rejects.toThrow('has changed since SQLite wrote it')
    },
  )

  it('a copy of the database is refused if a bit has flipped', async () => {
    const { machine, path, select } = await running()
    flip(path, OLD)
    const snapshot = await machine.snapshot()
    expect(await snapshot.check!()).toMatch(/its page \d has changed/)
    await snapshot.close()
    await expect(select('select 1')).rejects.toThrow(DatabaseDamaged)
  })

  it('the calls find a bit that has flipped without a trace in the times of the file', async () => {
    const path = crashed((await running()).path)
    const found = await readPages(path)
    flip(path, OLD)
    const pages = new Pages(path, descriptorsOf(path), found)
    await eventually(() => {
      try {
        expect(pages.guard(false)).toBeUndefined()
      } catch {
        return pages.damage !== undefined
      }
    })
  })

  it.each([
    ['a WAL', false],
    ['no WAL', true],
  ])('a query finds that the main file was cut, beside %s', async (_, isRestarted) => {
    const { machine, path, select } = await running()
    if (isRestarted) await Promise.resolve(machine.close()).then(() => machine.open())
    truncateSync(path, 4096)
    await expect(select('select 1')).rejects.toThrow(`${path} is damaged`)
  })

  describe('no write hides a flipped bit', () => {
    it.each([
      ['writes its page anew', 'update t set id = 7 where id = 1', OLD],
      ['cuts its page off', 'delete from t where id = 2', 'the end'],
    ])('from a commit that %s', async (_, sql, place) => {
      const { machine, path, transact } = await running()
      await transact(insert(`'${'-'.repeat(9e6)}the end'`))
      await machine.close()
      await machine.open()
      // Like a disk that rots, this passes the check before the command.
      const command = (db: { exec(sql: string): void }) => (flip(path, place), db.exec(sql))
      await expect(transact(command)).rejects.toThrow(/its page \d+ has changed/)
      await machine.close()
      await expect(machine.open()).rejects.toThrow(DatabaseDamaged)
    })

    /** Flips a bit at one moment of a checkpoint. */
    async function afterCheckpoint(moment: 'before' | 'during' | 'after', value: string) {
      const { path, connection, pages } = await withoutMachine()
      const reach = (it: typeof moment) => it === moment && flip(path, value)
      await pages.during(async () => {
        reach('before')
        const [, log, checkpointed] = await pages.copying(() => {
          const [row] = connection.prepare('pragma wal_checkpoint(passive)').rows([])
          reach('during')
          return Promise.resolve(row!)
        })
        reach('after')
        await pages.check({ log: Number(log), checkpointed: Number(checkpointed) })
      })
      return pages
    }

    it.each([
      ['before', OLD],
      ['after', OLD],
      ['after', NEW],
    ] as const)('%s the copying of a checkpoint from the next call: %s', async (moment, value) => {
      const pages = await afterCheckpoint(moment, value)
      await expect(pages.guard(false)).rejects.toThrow(DatabaseDamaged)
    })

    it.each([OLD, NEW])('during that copying from the next round: %s', async (value) => {
      const pages = await afterCheckpoint('during', value)
      expect(await pages.findDamage()).toMatch(/its page \d has changed/)
    })
  })

  it('a flipped bit in a frame that a checkpoint has copied is found after a crash', async () => {
    const { machine, path, transact } = await running()
    await transact("update u set v = 'later'")
    const snapshot = await machine.snapshot()
    await snapshot.check!()
    const copy = crashed(path)
    await snapshot.close()
    flip(`${copy}-wal`, 'later')
    await expect(opened(driver, copy)).rejects.toThrow('of its WAL has changed')
  })

  it.each<[string, (path: string) => void]>([
    ['nothing else', () => {}],
    ['a flipped bit in the sums', (path) => flip(`${path}-sums`, 520)],
    ['the loss of the sums', (path) => rmSync(`${path}-sums`)],
  ])('a sound database opens after a crash and %s', async (_, handle) => {
    const copy = crashed((await running()).path)
    handle(copy)
    const { select, machine } = await opened(driver, copy)
    expect([await select('select v from u'), machine.openFindings?.doubt]).toEqual([
      [{ v: NEW }],
      undefined,
    ])
  })

  it('a database that another program has brought up to date opens with a doubt', async () => {
    const copy = crashed((await running()).path)
    const connection = loadDriver(driver).connect(copy)
    connection.exec('pragma wal_checkpoint(truncate)')
    connection.close()
    const { machine } = await opened(driver, copy)
    expect(machine.openFindings?.doubt).toContain('another program has changed')
  })

  it('so does a new one, of which only the first page had a sum', async () => {
    const { path, transact } = await opened(driver)
    await transact(TABLE)
    const copy = crashed(path)
    const connection = loadDriver(driver).connect(copy)
    connection.exec('pragma wal_checkpoint(truncate)')
    connection.close()
    expect(await (await opened(driver, copy)).ids()).toEqual([])
  })

  it("a running machine outlasts a new time, and another program's checkpoints", async () => {
    const { machine, path, transact, select } = await running()
    utimesSync(path, 1, 1)
    for (const v of [1, 2, 3]) {
      await transact(insert(v), `update u set v = ${v}`)
      checkpointOutside(path)
      expect(await select('select v from u')).toEqual([{ v }])
    }
    await machine.close()
    await machine.open()
    expect(machine.openFindings?.doubt).toBeUndefined()
  })

  it("another program's checkpoint between a commit and its comparison is no damage", async () => {
    const { path, connection, pages } = await withoutMachine()
    connection.exec("update t set v = 'later'")
    checkpointOutside(path)
    pages.afterWrite()
    expect(await pages.findDamage()).toBeUndefined()
  })

  it("the machine's own checkpoint says that it copies, which saves a comparison of all pages", async () => {
    const { machine } = await running()
    const copying = vi.spyOn(Pages.prototype, 'copying')
    onTestFinished(() => copying.mockRestore())
    const snapshot = await machine.snapshot()
    expect(await snapshot.check!()).toBeUndefined()
    await snapshot.close()
    expect(copying).toHaveResolved()
  })

  it('the sums follow a database that grows, rolls back and shrinks', async () => {
    const { machine, path, transact } = await running()
    const many = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 3000)
      insert into t (v) select zeroblob(3500) from n`
    const failing = (db: { exec(sql: string): void }) => {
      db.exec(`${many}; update t set v = zeroblob(3400)`)
      throw new Error('undone')
    }
    for (const commands of [
      [many, failing, insert(1)],
      [many, 'delete from t'],
      [many],
      ['delete from t'],
    ]) {
      await transact(...commands)
      const snapshot = await machine.snapshot()
      expect(await snapshot.check!()).toBeUndefined()
      await snapshot.close()
    }
    await eventually(async () => (await transact(insert(1)), statSync(path).size < 6e6))
    await machine.close()
    expect(new StoredSums(readFileSync(`${path}-sums`)).length).toBe(statSync(path).size / 4096)
    await machine.open()
    expect(machine.openFindings?.doubt).toBeUndefined()
  })

  it('a lone server stops at a flipped bit, and builds its database anew from the log', async () => {
    const server = new Server('a', driver)
    await server.start()
    await server.node.apply(insert(`'${OLD}'`))
    await server.start()
    await server.select()
    flip(server.path, OLD)
    await expect(server.select()).rejects.toThrow(DatabaseDamaged)
    expect(await server.failure).toMatchObject({ code: 'machine-failed' })
    await server.start()
    expect(await server.select()).toEqual([{ v: OLD }])
    expect(existsSync(`${server.path}.damaged-1`)).toBe(true)
  })

  it('a server of a cluster fetches another database after a crash and a flipped bit', async () => {
    const servers = threeServers(driver)
    await startAll(servers)
    const leader = await leaderOf(servers)
    await leader.node.apply(insert(`'${OLD}'`))
    const server = servers.find((it) => it !== leader)!
    await server.compact()
    await server.start()
    await server.select()
    await server.crash()
    flip(server.path, OLD)
    await server.start()
    await server.notice('database-fetched')
    await server.until(({ isCaughtUp }) => isCaughtUp)
    expect(await server.select()).toEqual([{ v: OLD }])
  })
})
