import { writeFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { existingDatabase } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { drivers, opened, TABLE, temporaryPath } from './support.ts'

/** In the form that `.dump` of SQLite 3.53 has. */
const DUMP = String.raw`/* WARNING: Script requires that SQLITE_DBCONFIG_DEFENSIVE be disabled */
PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE t(id integer primary key autoincrement, v);
INSERT INTO t VALUES(1,unistr('it''s\u000a\\u0041'));
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','words','words',0,'CREATE VIRTUAL TABLE words using fts4(x, matchinfo=fts3)');
CREATE TABLE IF NOT EXISTS 'words_content'(docid INTEGER PRIMARY KEY, 'c0x');
CREATE TABLE IF NOT EXISTS 'words_segments'(blockid INTEGER PRIMARY KEY, block BLOB);
CREATE TABLE IF NOT EXISTS 'words_segdir'(level INTEGER,idx INTEGER,start_block INTEGER,leaves_end_block INTEGER,end_block INTEGER,root BLOB,PRIMARY KEY(level, idx));
CREATE TABLE IF NOT EXISTS 'words_stat'(id INTEGER PRIMARY KEY, value BLOB);
ANALYZE sqlite_schema;
INSERT INTO sqlite_stat1 VALUES('t','i','1 1');
INSERT INTO sqlite_stat4 VALUES('t','i','1 1','0 0','0 0',X'031d09610a5c7530303431');
CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('t',7);
CREATE INDEX i on t(v);
PRAGMA writable_schema=OFF;
COMMIT;
`

describe.each(drivers)('a dump with %s', (driver) => {
  async function begunWith(content: string | Uint8Array) {
    const path = temporaryPath()
    writeFileSync(path, content)
    const bytes = await buffer(existingDatabase(path, { migrations: 0, driver }).chunks)
    const database = await opened(driver)
    await database.machine.stage(bytes, 0)
    await database.machine.restore()
    return database
  }

  it.each([
    ['as it is', DUMP],
    ['after gzip', gzipSync(DUMP)],
  ])('of the sqlite3 program keeps texts, sequences and virtual tables, %s', async (_, dump) => {
    const { transact, select } = await begunWith(dump)
    await transact("insert into t (v) values (null); insert into words values ('green tea')")
    expect(await select('select * from t')).toEqual([
      { id: 1, v: "it's\n\\u0041" },
      { id: 8, v: null },
    ])
    expect(await select("select x from words where x match 'tea'")).toEqual([{ x: 'green tea' }])
  })

  it('keeps the rowids of `.dump --preserve-rowids`, on which a full-text index depends', async () => {
    const { select } = await begunWith(`
      CREATE TABLE doc(slug text primary key, body);
      INSERT INTO doc(rowid,slug,body) VALUES(2,'b','bee');
      INSERT INTO doc(rowid,slug,body) VALUES(3,'c','cat');`)
    expect(await select('select slug from doc where rowid = 2')).toEqual([{ slug: 'b' }])
  })

  it('can have texts in double quotes, and deferred keys', async () => {
    const { transact, select } = await begunWith(`
      create table t (id integer primary key, "v" check ("v" <> "bad"));
      insert into t values (1, "v");
      create table u (t references t deferrable initially deferred, note);
      create index i on t (v) where v = "new";
      create view w as select "v" || "!" as "text" from t order by "text";
      create trigger x after update of v on t begin insert into u values (new.id, "changed"); end;`)
    const results = await transact(
      "update t set v = v || '2'",
      "update t set v = 'bad'",
      'delete from t',
    )
    expect(results.map(String).join()).toMatch(/^undefined,.*CHECK.*,.*FOREIGN KEY/)
    expect(await select('select * from w, u')).toEqual([{ text: 'v2!', t: 1, note: 'changed' }])
  })

  it('can be the output of .schema', async () => {
    const schema =
      'create table t (id integer primary key autoincrement); CREATE TABLE sqlite_sequence(name,seq);'
    expect(await (await begunWith(schema)).ids()).toEqual([])
  })

  it('has the same statements wherever a piece ends, and its error names the line', async () => {
    const text = (i: number) => `é; -- ''\n${'; delete from t; '.repeat(i === 9 ? 20_000 : i)}`
    const inserts = Array.from(
      { length: 300 },
      (_, i) => `insert into "t" values (${i}, '${text(i)}'); -- isn't; SQL\n`,
    )
    const dump = `${TABLE};\n${inserts.join('')}`
    const { select } = await begunWith(dump)
    expect(await select('select v from t order by id')).toEqual(
      inserts.map((_, i) => ({ v: text(i).replace("''", "'") })),
    )
    await expect(begunWith(`${dump}\ninsert into u values (1)`)).rejects.toThrow(
      'line 603: no such table: u',
    )
  })

  it.runIf(driver === 'libsql')('is refused if its schema needs the time', async () => {
    const path = temporaryPath()
    writeFileSync(path, 'create table t (at default current_timestamp);')
    await expect(buffer(existingDatabase(path, { migrations: 0, driver }).chunks)).rejects.toThrow(
      /in t of its schema, current_timestamp.*use the driver node:sqlite/,
    )
  })

  it('is refused if its gzip is cut off', async () => {
    await expect(begunWith(gzipSync(DUMP).subarray(0, -9))).rejects.toThrow('end of file')
  })
})
