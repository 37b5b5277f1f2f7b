import { SqlError, type Database } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { drivers, inMemory, STAMPED, valueOf, type Command } from './support.ts'

const SCHEMA = `
  create table time (zone default 'utc', "current_time", current_date text, dbstat, rollback, _rxraft_id);
  create table pragma_notes (pragma_page_count);
  create view warm as select temp.zone from time temp`

describe.each(drivers)('the rules with %s', (driver) => {
  function resultOf(seal: number, command: Command): unknown {
    const { writer } = inMemory(driver, [SCHEMA])
    writer.upgrade(1, STAMPED)
    const context = { version: 1, seal, decode: () => command }
    return valueOf(writer.apply([{ ...STAMPED, command }], context)[0]!)
  }

  it.each([
    'select dbstat, t.dbstat, _rxraft_id from time t where 1 or rollback order by zone, dbstat',
    'insert into pragma_notes (pragma_page_count) select (dbstat) from time',
    'update time set zone = 1, dbstat = 2',
    'select conflict rollback from (select 1 as conflict)',
    'create view v as select temp.zone from time temp',
    'create table u (a references time not deferrable initially deferred)',
    "create table date (a, zone default 'utc')",
    "select date(0, iif(zone = 'UTC', '+0 hours', '+2 hours')) from time",
    "select date(0, case zone when 'utc' then '+0 hours' end) from time",
  ])('accept what only looks dangerous, from the second seal on: %s', (sql) => {
    expect(resultOf(2, (db) => db.exec(sql))).toBeUndefined()
    expect(String(resultOf(1, (db) => db.exec(sql)))).toContain('node.promises.seal(2)')
  })

  it('accept a column with the name of the present, and a parameter that is compared', () => {
    const command: Command = (db) => {
      db.run('insert into time (zone, current_date) values (?, 5)', 'now')
      return db.values('select t.current_date, date(iif(zone = ?, null, 0)) from time t', 'now')
    }
    expect(resultOf(2, command)).toEqual([['5', null]])
  })

  it.each([
    'select * from time, (time u, "_RXRAFT")',
    'select * from time join time u on 1, main._rxraft',
    'select 1 from (select 1 where 1), pragma_page_count',
    'select 1 where 1 in pragma_page_count',
    'update or ignore _rxraft set key = 1',
    'delete from temp._rxraft_added',
    'create trigger x after insert on _rxraft begin select 1; end',
    'create virtual table u using fts5(key, content = _rxraft)',
    "select sqlite_compileoption_used('a')",
    'select changes()',
    'update or rollback time set zone = 1',
    'create table u (a unique on conflict rollback)',
    "create trigger x after insert on time begin select raise(rollback, 'no'); end",
    'create table if not exists temp.u (a)',
    'create temp table u (a)',
    'create table u (a references time deferrable initially deferred)',
    "select date(0, iif(zone = 1, 'utc', 'localtime')) from time",
    'create table u (a) random rowid',
  ])('refuse what is dangerous: %s', (sql) => {
    const error = resultOf(2, (db) => db.exec(sql))
    expect(error).toBeInstanceOf(SqlError)
    expect(String(error)).toContain('(in: ')
  })

  it.each([
    "select * from 'pragma_page_count'",
    "select * from time, main.'dbstat'",
    "delete from '_rxraft'",
    "create virtual table u using 'dbstat'",
    "select name from fsdir where path = 'no such folder'",
    "select name from main.fsdir('no such folder')",
  ])('refuse a local table in disguise, from level 3 on: %s', (sql) => {
    expect(String(resultOf(3, (db) => db.exec(sql)))).toContain('differs between servers')
    expect(String(resultOf(2, (db) => db.exec(sql)))).not.toContain('differs between servers')
  })

  it.each([
    "insert into time (zone, dbstat) values ('dbstat', '_rxraft')",
    "select 'fsdir', 1 as fsdir from sqlite_schema where name not in ('_rxraft')",
    "select 1 from sqlite_schema where name not like '_rxraft%'",
    "select 1 from sqlite_schema where name is distinct from '_rxraft'",
    "select 1 from sqlite_schema where name is not distinct from 'fsdir'",
  ])('accept such names as values: %s', (sql) => {
    expect(resultOf(3, (db) => db.exec(sql))).toBeUndefined()
  })

  it('give a command that catches a refusal the text of 101af34', () => {
    const command: Command = (db) => {
      try {
        return db.all('select dbstat from time')
      } catch (error) {
        return String(error)
      }
    }
    expect(resultOf(1, command)).toMatch(/read it in a query \(in: select dbstat from time\)$/)
  })

  it('let a function create a temporary table only after the second seal', () => {
    const { writer } = inMemory(driver, [(db: Database) => db.exec('create temp table u (a)')])
    expect(() => writer.upgrade(1, STAMPED)).toThrow('runs in a migration that is SQL')
    writer.upgrade(1, { ...STAMPED, seal: 2 })
  })
})

it.each([
  'insert into t values (current_time)',
  'insert into t (v) values (1), (current_time)',
  'create table if not exists u (a default (current_time))',
  "select date(iif(v = 1, 'now', v)) from t",
])('libsql cannot read the clock in a script: %s', (sql) => {
  const { writer } = inMemory('libsql', [`create table t (v); ${sql}`])
  expect(() => writer.upgrade(1, STAMPED)).toThrow('reads the clock')
})
