// @module-tag search
import fc from 'fast-check'
import { SqlError } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { checkSchema } from '../../../adapters/machine/sqlite/statements/parse.ts'
import { drivers, entriesOf, inMemory, STAMPED, TABLE, type Command } from './support.ts'

describe.each(drivers.filter((name) => name !== 'libsql'))('time and chance with %s', (driver) => {
  it('come from the stamp, also through defaults and values', () => {
    const { run } = inMemory(driver)
    run(`create table t (v, at default current_timestamp, day default (date('now', '+1 day')))`)
    expect(
      run(
        `insert into t (v) values ('NOW') returning at, day, time(v), unixepoch(), unixepoch('subsec'), strftime('%Y'), date(null)`,
      ),
    ).toEqual([['2001-09-09 01:46:40', '2001-09-10', '01:46:40', 1e9, 1e9 + 0.5, '2001', null]])
    expect(String(run(`select date(0, 'local' || 'time')`))).toContain('time zone')
  })

  it('repeat in a second run, and differ between entries', () => {
    const draw: Command = (db) => db.values('select random(), random(), hex(randomblob(8))')
    const fail: Command = (db) => db.exec(`${TABLE}; ${TABLE}`)
    const drawn = inMemory(driver).apply(draw, draw)
    expect(new Set(drawn.flat(2)).size).toBe(6)
    expect(inMemory(driver).apply(draw, draw, fail).slice(0, 2)).toEqual(drawn)
  })

  it.each([
    'insert into u (a) select random() from t',
    'insert into u (a) values (random()), (random())',
    'insert into u (a) select * from chance',
    'insert into w (a) select random() * 0 from t',
  ])('do not depend on what a server has run since its start: %s', (sql) => {
    const drawnAfter = (earlier: string) => {
      const { writer, apply, run } = inMemory(driver, [
        `${TABLE}; insert into t (v) values (1), (2), (3); create view chance as select random() from t;
        create table u (a, b default (random())); create table w (a unique)`,
      ])
      writer.upgrade(1, STAMPED)
      run(earlier)
      const [next] = apply((db) => {
        try {
          db.run(sql)
        } catch {
          // The draws of a failed statement count too.
        }
        return db.values('select random()')
      })
      return [next, run('select * from u')]
    }
    expect(drawnAfter('select 1')).toEqual(drawnAfter('update t set v = v'))
  })

  it('stay out of an index', () => {
    const { run } = inMemory(driver)
    run(`create table t (v, w default (date('now')))`)
    run('create index i on t (date(v))')
    expect(run(`insert into t (v) values ('2020-01-01')`)).toEqual([])
    expect(run('insert into t (v) values (?)', 'now')).toBeInstanceOf(SqlError)
    expect(run(`update t set v = 'now'`)).toBeInstanceOf(SqlError)
    expect(run('select v from t')).toEqual([['2020-01-01']])
  })

  it.each([
    'create index i on t (date(lower(v)))',
    "create index i on t (title) where strftime('%Y', v) > '2000'",
    'alter table t add day as (date(v))',
    "alter table t add u check (date(t.v) > '2000')",
  ])('leave a text that only looks like a time alone, from level 3 on: %s', (sql) => {
    const at = (level: number) => {
      const { run } = inMemory(driver, [], level)
      run(`create table t (title, v default (date('now')), w default (strftime('%Y')))`)
      run(sql)
      return run
    }
    const insert = 'insert into t (title) values (?)'
    expect(at(2)(insert, 'Now')).toBeInstanceOf(SqlError)
    const run = at(3)
    expect(run(insert, 'Now')).toEqual([])
    expect(run("update t set v = date('now', '+1 day') where title = ?", 'Now')).toEqual([])
    expect(String(run('insert into t (v) values (?)', 'Now'))).toContain('non-deterministic use')
    expect(String(run('update t set v = title where title = ?', 'Now'))).toContain('non-determ')
    expect(run('select title, v from t')).toEqual([['Now', '2001-09-10']])
  })
})

it('libsql names the drivers that have time and chance, and refuses its own random function', () => {
  const { run } = inMemory('libsql')
  expect(String(run('select random()'))).toContain('node:sqlite or better-sqlite3')
  expect(String(run('select cast(uuid() as text) as id'))).toContain('uuid() is not known')
  const imported = loadDriver('libsql').connect(':memory:')
  imported.exec('create table t (id default (uuid()))')
  expect(() => checkSchema(imported)).toThrow('uuid() is not known')
})

describe.each(drivers)('a command with %s', (driver) => {
  it('calls only known functions, unless its entry is from version 0.2', () => {
    const { run, writer } = inMemory(driver)
    const sql = 'select fts5_source_id()'
    expect(writer.apply(entriesOf<Command>([(db) => db.get(sql)]))[0]!.ok).toBe(true)
    expect(String(run(sql))).toContain('is not known')
    run('create table changes (a)')
    expect(run('create index i on changes (a)')).toEqual([])
    expect(
      run('with uuid (a, b) as (select 1, 2) insert into changes (a) select abs(a) from uuid'),
    ).toEqual([])
  })

  it('of version 0.2 visits rows in the order that it had there', () => {
    const command: Command = (db) => {
      db.exec(`create table u (id integer primary key, a unique, b); create index b on u (b);
        insert into u values (1, 1, 2), (2, 2, 1)`)
      db.run('update or ignore u indexed by b set a = 9 where b > 0')
      return db.values('select a from u order by id')
    }
    const [result] = inMemory(driver).writer.apply([{ index: 1, term: 1, command }])
    expect(result).toEqual({ ok: true, result: [[1], [9]] })
  })

  it('is decoded again for its second run', () => {
    const commandAt = (i: number): Command => {
      let runs = 0
      return (db) => (i === 0 ? ++runs : db.exec(`${TABLE}; ${TABLE}`))
    }
    const { writer } = inMemory(driver)
    const [first] = writer.apply(entriesOf([0, 1].map(commandAt)), {
      version: 0,
      decode: commandAt,
    })
    expect(first).toEqual({ ok: true, result: 1 })
  })

  const IDS = 'create table u (id integer primary key autoincrement)'
  it.each([
    [
      `create virtual table u using fts5(v, content = '')`,
      `insert into u (u, rowid, v) values ('delete', 1, 'a')`,
    ],
    [`${IDS}; insert into u values (9223372036854775807)`, 'insert into u values (null)'],
    [IDS, 'insert into u values (9223372036854775807), (null)'],
  ])('fails alone after %s', (setup, sql) => {
    const { apply, run, writer } = inMemory(driver)
    apply((db) => db.exec(`${TABLE}; insert into t values (1, 1); ${setup}`))
    expect(run(sql)).toBeInstanceOf(SqlError)
    writer.commit([])
    expect(run('select id from t')).toEqual([[1]])
  })

  it('fails alone for a parameter that SQLite does not see', () => {
    expect(
      inMemory(driver).run('create virtual table u using fts5(v, tokenize = ?)', 'porter'),
    ).toBeInstanceOf(SqlError)
  })

  it('reads invalid UTF-8', () => {
    const { run } = inMemory(driver)
    run(TABLE)
    expect(
      run(
        `insert into t values (?, cast(x'ff' as text)) returning v || ? as a, *, t.v, v b, x'01'`,
        1,
        '§',
      ),
    ).toEqual([['\ufffd§', 1, '\ufffd', '\ufffd', '\ufffd', Uint8Array.of(1)]])
    expect(run(`select v, v from t union select '§41', 1.5 order by 1 desc`)).toEqual([
      ['\ufffd', '\ufffd'],
      ['§41', 1.5],
    ])
  })

  it('gets columns that differ only in a parameter', () => {
    expect(inMemory(driver).apply((db) => db.get('select :a, :b', { a: 1, b: 2 }))).toEqual([
      { ':a': 1, ':b': 2 },
    ])
  })

  it('undoes a failed transaction within it, and cannot return a statement that has not run', () => {
    const { apply, run } = inMemory(driver)
    apply((db) =>
      db.transaction(() => {
        db.exec(`${TABLE}; insert into t values (1, 1)`)
        expect(() => db.transaction(() => db.exec(`delete from t; ${TABLE}`))).toThrow('exists')
      }),
    )
    expect(run('select id from t')).toEqual([[1]])
    expect(String(apply(() => ({ then() {} })))).toContain('has not run')
  })
})

describe.each(drivers)('the hash of changes with %s', (driver) => {
  const SCHEMA = `${TABLE}; create table u (k primary key, t references t on delete cascade) without rowid`

  function hashed(transactions: string[][], migration: Command = () => {}) {
    const { writer, apply, run } = inMemory(driver, [SCHEMA, (db) => void migration(db)])
    let sum = 0
    const commit = () => {
      sum = (sum + writer.changes()) >>> 0
      writer.commit([])
    }
    for (const version of [1, 2]) writer.upgrade(version, STAMPED)
    commit()
    for (const scripts of transactions) {
      apply(
        ...scripts.map(
          (script): Command =>
            (db) =>
              db.exec(script),
        ),
      )
      commit()
    }
    return { sum, run }
  }

  it('depends only on the rows that are left', () => {
    const append = fc.constantFrom(
      ...["'ä'", 'null', '0.5', "x'001e01'", 'zeroblob(5000)'].map(
        (v) => `insert into t (v) values (${v})`,
      ),
    )
    const other = fc.constantFrom(
      'insert into t (id, v) values (-1, 1)',
      'replace into t values (2, 7)',
      'update t set v = id where id % 2',
      'delete from t where id = 1',
      'insert into u (k, t) values (1, 1)',
      'alter table t add w; alter table t drop w',
      'delete from t; select fails',
    )
    const script = fc
      .array(fc.oneof(append, append, other), { maxLength: 3 })
      .map((all) => all.join(';'))
    const property = fc.property(
      fc.array(fc.array(script, { maxLength: 4 }), { maxLength: 4 }),
      (transactions) => {
        const { sum, run } = hashed(transactions)
        const dump = run(`select format('insert into t values (%d, %s)', id, quote(v)) from t
        union all select format('insert into u values (%d, %d)', k, t) from u`) as string[][]
        expect(hashed([dump.flat()]).sum).toBe(sum)
      },
    )
    fc.assert(property, { seed: 1, numRuns: Number(process.env.SQLITE_RUNS ?? 30) })
  })

  it('differs for each other value, also in the last of many rows and in a migration', () => {
    const fill = 'with n(i) as (select 1 union all select i + 1 from n limit 1024) select i from n'
    const values = ['1', '0.1', '0.2', "''", 'null', 'zeroblob(5000)', 'zeroblob(5001)']
    const sums = values.map(
      (v) => hashed([[`insert into t (v) ${fill}`, `insert into t (v) values (${v})`]]).sum,
    )
    expect(new Set(sums).size).toBe(values.length)
    expect(hashed([], (db) => db.run('insert into t values (1, 1)')).sum).not.toBe(0)
  })

  it('is the same with every driver and release', () => {
    expect(
      hashed([[`insert into t (v) values (0.1 + 0.2), (1e300), ('ä'), (x'00ff'), (null)`]]).sum,
    ).toBe(1_320_571_292)
  })

  it('counts empty rows, wherever transactions end', () => {
    const table: Command = (db) => db.run('create table w (v)')
    const inserts = ["''", "x''", "''", '1'].map((v) => `insert into w (v) values (${v})`)
    const sumOf = (transactions: string[][]) => {
      const { writer, apply } = inMemory(driver, ['create table w (v)'])
      writer.upgrade(1)
      for (const scripts of transactions) {
        apply((db) => db.exec(scripts.join(';')))
        writer.changes()
      }
      return writer.changes()
    }
    expect(sumOf([inserts])).toBe(hashed([inserts], table).sum)
    expect(sumOf(inserts.map((insert) => [insert]))).toBe(sumOf([inserts]))
  })

  it('leaves the triggers of the application as they are', () => {
    const trigger = 'create trigger more after update on t begin update t set v = v + 1; end'
    const { run } = hashed([['insert into t values (1, 1)', trigger, 'update t set v = 5']])
    expect(run('select v from t')).toEqual([[6]])
  })
})
