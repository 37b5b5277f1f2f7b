// @module-tag search
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { ConstraintViolated, SqlError, type Database, type SqlValue } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { claim, Writer } from '../../../adapters/machine/sqlite/writer.ts'
import { drivers, entriesOf, TABLE, valueOf, type Command } from './support.ts'

describe.each(drivers)('a command with %s', (driver) => {
  function database() {
    const connection = loadDriver(driver).connect(':memory:')
    claim(connection, 'memory')
    connection.exec(TABLE)
    const writer = new Writer(
      connection,
      'memory',
      {
        apply: (db, command: Command) => command(db),
      },
      loadDriver(driver),
    )
    const apply = (...commands: Command[]) => writer.apply(entriesOf(commands)).map(valueOf)
    const ids = () => connection.prepare('select id from t order by id').rows([]).flat().map(Number)
    return { connection, writer, apply, ids }
  }

  function resultOf(command: Command): unknown {
    const { apply, writer } = database()
    const [result] = apply(command)
    writer.commit([])
    return result
  }

  function expectRefusal(command: Command, text: string): void {
    const error = resultOf(command)
    expect(error).toBeInstanceOf(SqlError)
    expect((error as Error).message).toContain(text)
  }

  const insert = (id: number) => (db: Database) => db.run('insert into t values (?, 0)', id)

  it('bytes of another realm are a blob, and its promises are refused', () => {
    const bytes = runInNewContext('Uint8Array.of(1)') as Uint8Array
    expect(resultOf((db) => db.get('select hex(?) as it', bytes))).toEqual({ it: '01' })
    expectRefusal(runInNewContext('async () => {}') as Command, 'returned a promise')
  })

  it.each<[SqlValue, string]>([
    [null, 'null'],
    [5, 'integer'],
    [2 ** 53 - 1, 'integer'],
    [2n ** 53n, 'integer'],
    [2n ** 63n - 1n, 'integer'],
    [-(2n ** 63n), 'integer'],
    [0.1, 'real'],
    [1e300, 'real'],
    [Infinity, 'real'],
    ['', 'text'],
    ['\ufeffä😀\r\n', 'text'],
    [new Uint8Array(0), 'blob'],
    [Uint8Array.of(1, 0, 255).subarray(1), 'blob'],
  ])('reads %o back as it wrote it, as %s', (v, type) => {
    const row = resultOf((db) =>
      db.get('insert into t values (1, ?) returning v, typeof(v) as type', v),
    )
    expect(row).toStrictEqual({ v, type })
  })

  it('stores a replacement for half of a surrogate pair', () => {
    expect(resultOf((db) => db.get('select hex(?) as v', '\ud800'))).toEqual({ v: 'EFBFBD' })
  })

  it.each<[unknown, string]>([
    [true, 'is true: pass 1 or 0'],
    [undefined, 'is undefined'],
    [NaN, 'is NaN'],
    [new Date(0), 'is of type Date'],
    [{}, 'is of type Object'],
    [[1], 'is of type Array'],
    [2n ** 63n, 'is 9223372036854775808'],
    ['a\0b', 'contains U+0000'],
  ])('fails for the parameter %o, and the process continues', (value, text) => {
    expectRefusal(
      (db) => db.run('insert into t values (1, ?)', value as SqlValue),
      `parameter 1 ${text}`,
    )
  })

  it('binds parameters by number and by name', () => {
    expect(resultOf((db) => db.get('select ?2 a, ?1 b, ? c', 1, 2, 3))).toEqual({
      a: 2,
      b: 1,
      c: 3,
    })
    const named = resultOf((db) =>
      db.get(`select :x a, @yY b, $x c, ':z?' d -- :w`, { x: 1, yY: 2, unused: true }),
    )
    expect(named).toEqual({ a: 1, b: 2, c: 1, d: ':z?' })
  })

  it('fails for missing and surplus parameters and statements', () => {
    expectRefusal((db) => db.get('select ?, ?', 1), 'expected 2 parameters, got 1')
    expectRefusal((db) => db.get('select 1', 1), 'expected 0 parameters, got 1')
    expectRefusal((db) => db.get('select :a', {}), 'parameter "a" is undefined')
    expectRefusal((db) => db.get('select :a', 1), 'expected one object')
    expectRefusal((db) => db.get('select :a, ?', 1), 'use one form')
    expectRefusal((db) => db.run('select 1; select 2'), 'got 2')
    expectRefusal((db) => db.run('-- nothing'), 'got 0')
  })

  it('gets the changes of its own statement, and nothing else', () => {
    const statements = [
      'insert into t values (1, 1), (2, 2)',
      'create table u (a)',
      'select * from t',
      'with x as (select 1) select * from x',
      'delete from t returning id',
    ]
    expect(resultOf((db) => statements.map((sql) => db.run(sql)))).toStrictEqual(
      [2, 0, 0, 0, 2].map((changes) => ({ changes })),
    )
  })

  it('can commit after it read only the first of many rows', () => {
    const sql =
      'with n(i) as (select 1 union all select i + 1 from n limit 300) insert into t select i, 7 from n returning v'
    expect(resultOf((db) => db.get(sql))).toEqual({ v: 7 })
  })

  it.each([
    'select random()',
    'select "RANDOM" /* */ ( )',
    'select randomblob(4)',
    'select last_insert_rowid()',
    'select changes()',
    'select current_timestamp',
    'select unixepoch()',
    `select datetime('NOW', '+1 day')`,
    `select strftime('%s')`,
    `select unixepoch('subsec')`,
    `select date(0, 'localtime')`,
    `select date(ifnull(v, 'now')) from t`,
    'create table u (at default current_timestamp)',
    'create view u as select random()',
    `create trigger u after insert on t begin select 1; update t set v = time('now'); end`,
    'select * from _rxraft',
    'select * from pragma_page_count',
    'create temp table u (a)',
    'create table temp.u (a)',
  ])('cannot depend on its server: %s', (sql) => {
    expectRefusal((db) => db.exec(sql), 'server')
  })

  it.each([
    'commit',
    'END',
    'rollback',
    'release commands',
    'pragma foreign_keys = off',
    `attach ':memory:' as u`,
    'vacuum',
    'insert or rollback into t values (1, 1)',
    'create table u (a unique on conflict rollback)',
    `create trigger u after insert on t begin select raise(rollback, 'no'); end`,
    'create table u (a references t deferrable initially deferred)',
  ])('cannot affect the transaction of other commands: %s', (sql) => {
    expectRefusal((db) => db.exec(sql), `(in: ${sql})`)
  })

  it('can pass "now" as text, but not to a date function', () => {
    const sql = 'select ? as text, date(?) as day'
    expect(resultOf((db) => db.get(sql, 'now', '2020-02-03 04:05'))).toEqual({
      text: 'now',
      day: '2020-02-03',
    })
    expectRefusal((db) => db.get(sql, '', 'Now'), 'parameter 2 is "Now"')
  })

  it('runs a script with a BOM, CRLF, a trigger, and names that resemble forbidden ones', () => {
    const script = `\ufeff-- random();
      create table changes (random, date, "current_time" default 'it''s; now');
      create trigger copy after insert on t begin
        insert into changes (random) select case when 1 then new.id end;
      end;;
      insert into t values (4, 'commit')`.replaceAll('\n', '\r\n')
    const rows = resultOf((db) => (db.exec(script), db.all('select * from changes')))
    expect(rows).toEqual([{ random: 4, date: null, current_time: "it's; now" }])
  })

  it('gets the errors of SQLite in one form', () => {
    const [, error] = database().apply(insert(1), insert(1))
    expect(error).toStrictEqual(new ConstraintViolated('UNIQUE constraint failed: t.id'))
    expectRefusal((db) => db.run('select * from u'), 'no such table: u')
    expectRefusal((db) => db.run(`select 'a`), 'unrecognized token')
    expectRefusal((db) => db.run(`insert into t values ('a', 1)`), 'datatype mismatch')
    expectRefusal((db) => db.get('select json(?)', '{'), 'malformed JSON')
    expectRefusal((db) => db.get('select zeroblob(2e9)'), 'too big')
  })

  it('is undone alone when it throws, however the commands are grouped', () => {
    const plan = fc.record({ keys: fc.array(fc.nat(30), { maxLength: 3 }), throws: fc.boolean() })
    const property = fc.property(fc.array(fc.array(plan)), (groups) => {
      const { apply, ids } = database()
      const model: number[] = []
      for (const group of groups) {
        const results = apply(
          ...group.map(({ keys, throws }): Command => (db) => {
            for (const key of keys) insert(key)(db)
            if (throws) throw new Error('no')
          }),
        )
        group.forEach(({ keys, throws }, i) => {
          const fails = throws || new Set([...model, ...keys]).size < model.length + keys.length
          expect(results[i] instanceof Error).toBe(fails)
          if (!fails) model.push(...keys)
        })
      }
      expect(ids()).toEqual(model.sort((a, b) => a - b))
    })
    fc.assert(property, { numRuns: 30 })
  })

  it('runs once beside a command that throws before it writes', () => {
    let runs = 0
    database().apply(
      () => runs++,
      (db) => db.get('select * from u'),
    )
    expect(runs).toBe(1)
  })

  it('sees no column of a change that was undone', () => {
    const change: Command = (db) => {
      db.run('alter table t rename v to w')
      db.get('select * from t')
      throw new Error('no')
    }
    expect(database().apply(insert(1), change, (db) => db.get('select * from t'))[2]).toEqual({
      id: 1,
      v: 0,
    })
  })

  it('fails and changes nothing if it is asynchronous', async () => {
    const { apply, ids } = database()
    let late: Promise<unknown> | undefined
    const [error] = apply((db) => (late = Promise.resolve(insert(1)(db)).then(() => insert(2)(db))))
    expect(String(error)).toContain('returned a promise')
    await expect(late).rejects.toThrow('after its command has returned')
    expect(ids()).toEqual([])
  })

  it('cannot hide a full disk by catching the error', () => {
    const { apply, connection, writer, ids } = database()
    connection.exec('pragma max_page_count = 20')
    const careless: Command = (db) => {
      try {
        db.run('insert into t values (2, ?)', new Uint8Array(1e6))
      } catch {
        insert(3)(db)
      }
    }
    expect(() => apply(insert(1), careless, insert(4))).toThrow('full')
    expect(() => writer.commit([])).toThrow('full')
    writer.rollback()
    expect(ids()).toEqual([])
  })
})
