import { pathToFileURL } from 'node:url'
import {
  ConstraintViolated,
  migrationsIn,
  type Database,
  type Migration,
} from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { hashMigration, traitsOf } from '../../../adapters/machine/sqlite/migrations/migrations.ts'
import { split } from '../../../adapters/machine/sqlite/statements/parse.ts'
import { drivers, folderWith, inMemory, STAMPED } from './support.ts'

const FIRST = `create table team (id integer primary key);
  create table invoice (team references "Team" on delete cascade);
  insert into team values (1); insert into invoice values (1)`
const REBUILD = `create table team2 (id integer primary key, plan); insert into team2 (id) select id from team;
  drop table team; alter table team2 rename to team;`

describe.each(drivers)('a migration with %s', (driver) => {
  function upgraded(migrations: Migration[], entry: typeof STAMPED = STAMPED) {
    const database = inMemory(driver, [FIRST, ...migrations])
    for (let version = 1; version <= 1 + migrations.length; version++)
      database.writer.upgrade(version, entry)
    database.writer.commit([])
    return database
  }

  it.each<[string, Migration]>([
    ['no pragma', REBUILD],
    ['a function', (db) => db.exec(REBUILD)],
    [
      'a function that catches',
      (db) => {
        try {
          db.exec(REBUILD)
        } catch {
          /* The machine still notices. */
        }
      },
    ],
    [
      'drizzle-kit',
      `PRAGMA foreign_keys=OFF;--> statement-breakpoint\nPRAGMA foreign_keys=ON;${REBUILD}`,
    ],
    [
      'Prisma',
      `PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF; ${REBUILD}
      PRAGMA foreign_key_check("team"); PRAGMA foreign_keys=ON; PRAGMA defer_foreign_keys=OFF;`,
    ],
    ['a transaction', `begin transaction; ${REBUILD} commit`],
  ])('keeps the child rows in a rebuild, with %s', (_, migration) => {
    const { run } = upgraded([migration])
    expect(run('select * from invoice, team')).toEqual([[1, 1, null]])
    expect(run('insert into invoice values (2)')).toBeInstanceOf(ConstraintViolated)
    expect(String(run('PRAGMA foreign_keys=ON'))).toContain('cannot run "pragma"')
  })

  it('cascades as in version 0.2 if its entry has no stamp, or if it rebuilds nothing', () => {
    expect(upgraded([REBUILD], { index: 1, term: 1 }).run('select * from invoice')).toEqual([])
    expect(upgraded(['delete from team']).run('select * from invoice')).toEqual([])
  })

  it('is undone if it leaves a row without its parent', () => {
    const { writer, run } = inMemory(driver, [FIRST, `${REBUILD} delete from team`])
    writer.upgrade(1, STAMPED)
    writer.commit([])
    expect(() => writer.upgrade(2, STAMPED)).toThrow('a row of invoice refers to no row of Team')
    expect(run('delete from team returning *')).toEqual([[1]])
    expect(run('select * from invoice')).toEqual([])
  })

  it('can have temporary objects, which end with it', () => {
    const { run } = upgraded([
      `create temporary table team as select 7 as id; create index temp.i on team (id);
      create temp view seven as select id from team;
      create temp trigger twice after insert on main.team begin select 1; insert into invoice values (1); end;
      insert into main.team select * from seven`,
    ])
    run('insert into team values (8)')
    expect(run('select id, (select count(*) from invoice) from team')).toEqual(
      [1, 7, 8].map((id) => [id, 2]),
    )
    expect(String(run('select * from seven'))).toContain('no such table')
    expect(() => upgraded(['create temp table u (id integer primary key autoincrement)'])).toThrow(
      'sqlite_sequence would outlast',
    )
  })

  const QUOTED = `create table plan ("name" check ("name" in ("free", "it's")), "free of" default "x");
    insert into "plan" ("name") values ("free"), ("it's");
    update plan set "free of" = "name" || "-" || (select "id" from team) || "id"`

  it('of a new cluster reads a word in double quotes as a text where no column has that name', () => {
    expect(upgraded([QUOTED]).run('select * from plan')).toEqual([
      ['free', 'free-1id'],
      ["it's", "it's-1id"],
    ])
    expect(() => upgraded(['select date(0, "localtime")'])).toThrow('time zone')
  })

  it('of a running cluster fails for such a word, as in the logs of 101af34', () => {
    expect(() => upgraded([QUOTED], { ...STAMPED, index: 5 })).toThrow(
      '"free": if it is a text, put it in single quotes (line 1)',
    )
  })

  const DEFERRED = 'create table member (team references team deferrable initially deferred);'

  it('can defer a key, which each command must then satisfy by its end', () => {
    const { apply, run, writer } = upgraded([
      `${DEFERRED} insert into member values (2); insert into team values (2)`,
    ])
    const results = apply(
      ...[
        'insert into member values (3); insert into team values (3)',
        'insert into member values (4)',
        'insert into team values (4)',
        'delete from team where id = 2',
        'delete from team where id = 3; delete from member where team = 3',
      ].map((sql) => (db: Database) => db.exec(sql)),
    )
    writer.commit([])
    expect(results.map((it) => it instanceof ConstraintViolated)).toEqual([
      false,
      true,
      false,
      true,
      false,
    ])
    expect(run('select * from member')).toEqual([[2]])
    expect(run('select * from team')).toEqual([[1], [2], [4]])
  })

  it.each(['', 'pragma foreign_keys = off;'])(
    'fails if it leaves a deferred key open: %s',
    (start) => {
      expect(() => upgraded([`${start} ${DEFERRED} insert into member values (2)`])).toThrow(
        'migration 2 failed: FOREIGN KEY',
      )
    },
  )

  it('cannot let each server choose row ids, unless a log of 101af34 has it', () => {
    const sql = 'create table u (a) random rowid'
    expect(() => upgraded([sql])).toThrow('remove "random rowid"')
    const { versionHashes, formerHashes } = traitsOf([sql, 'create table u (random rowid)'])
    expect(versionHashes.map((hash, i) => hash === formerHashes[i])).toEqual([false, true])
    if (driver === 'libsql') upgraded([sql], { ...STAMPED, isFormer: true })
  })
})

it('the hash of a migration ignores its layout, but not its texts', () => {
  const hash = hashMigration("select 'a'")
  expect(hashMigration("\ufeff-- note\r\nSELECT  'a';")).toBe(hash)
  expect(hashMigration("select 'A'")).not.toBe(hash)
})

describe('migrationsIn', () => {
  /** The statements that run. */
  const read = (files: Parameters<typeof folderWith>[0]): string[] =>
    migrationsIn(pathToFileURL(folderWith(files))).map((migration) => split(migration).join())

  it('reads files and subfolders by number, as editors save them', () => {
    const files = {
      '10_c.SQL': 'ä',
      '2_b/migration.sql': '\ufeffb\r\n',
      '1_a.up.sql': 'a',
      '1_a.down.sql': '',
      '._1_a.sql': '',
      'migration_lock.toml': '',
    }
    expect(read(files)).toEqual(['a', 'b', 'ä'])
  })

  it.each([
    { '1/up.sql': 'a', '1/down.sql': 'b' },
    { '001.do.x.sql': 'a', '001.undo.x.sql': 'b', '001.undo.sql': 'b' },
    { 'V1_1__x.sql': 'a', 'U1_1__y.sql': 'b' },
    { '1-x-up.sql': 'a', '1-x-down.sql': 'b' },
    { '1_scale_down.sql': 'a', '1_scale_down.rollback.sql': 'b' },
    { '1.sql': '-----\r\n-- Up\r\n-----\r\na\r\n-- DOWN \r\nb;\r\n/*\r\n*/ c' },
    { '1.sql': '-- migrate:down transaction:false\nb;\n-- migrate:up\na' },
    { '1.sql': '-- +goose Up\na;\n  -- +goose Down\n-- +goose StatementBegin\nb' },
    { '1.sql': '-- +migrate Up\na;\n-- +migrate Down\nb' },
    { '1.sql': '-- Down from here, tables\n/*\n-- Down\n*/ ; -- down\na' },
  ])('runs only the forward part of %j', (files) => {
    expect(read(files as Record<string, string>)).toEqual(['a'])
  })

  it('leaves a marker within a text alone', () => {
    const sql = "select '\n-- Down\n'"
    expect(read({ '1.sql': sql })).toEqual([sql])
  })

  it('lets an error name the file and the line', () => {
    const folder = folderWith({
      '1_a/up.sql': '-- migrate:down\nb;\n-- migrate:up\nselect 1;\ndrop table u',
    })
    expect(() => inMemory('libsql', [...migrationsIn(folder)]).writer.upgrade(1, STAMPED)).toThrow(
      'migration 1_a/up.sql failed: no such table: u (line 5)',
    )
  })

  it('follows the journal of drizzle-kit', () => {
    const journal = JSON.stringify({ entries: [{ tag: 'b' }, { tag: 'a' }] })
    expect(read({ 'meta/_journal.json': journal, 'a.sql': 'a', 'b.sql': 'b' })).toEqual(['b', 'a'])
  })

  it.each([
    [{}, 'it has none'],
    [{ 'a.sql': Buffer.from('ä', 'latin1') }, 'a.sql is not UTF-8'],
    [{ 'a.sql': '-- note\rselect 1' }, 'a.sql ends lines with CR'],
    [{ 'meta/_journal.json': '<<<<' }, 'no journal'],
    [{ 'meta/_journal.json': '{"entries":[{"tag":"lost"}]}' }, 'lost.sql'],
  ])('names what is wrong: %#', (files, text) => {
    expect(() => migrationsIn(folderWith(files))).toThrow(text)
  })
})
