import type { Migration } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { drivers, inMemory, STAMPED } from './support.ts'

const PEOPLE = `create table person (id integer primary key, boss, name check (name <> ''), fax unique);
  insert into person values (1, null, 'Ann', 1), (2, 1, 'ann', 2), (3, 2, 'Bob', 3);
  create table note (person references person on delete cascade); insert into note values (1);
  create view names as select name from person order by id;
  create trigger forget after delete on note begin delete from person where id = old.person; end`

const rebuild = `create table rebuilt (id integer primary key, boss, name);
  insert into rebuilt select id, boss, name from person; drop table person; alter table rebuilt rename to person;`

const REBUILT = `drop view names; drop trigger forget; ${rebuild}
  create view names as select name from person order by id;
  create trigger forget after delete on note begin delete from person where id = old.person; end;`

describe.each(drivers)('a refused pragma with %s', (driver) => {
  function migrated(migration: Migration) {
    const database = inMemory(driver, [PEOPLE, migration], LATEST_LEVEL)
    for (const index of [1, 2]) {
      database.writer.upgrade(index, { ...STAMPED, index, seal: LATEST_LEVEL })
      database.writer.commit([])
    }
    return database
  }

  it.each([
    ['legacy_alter_table', 'drop the views and triggers', REBUILT, 'Ann,ann,Bob'],
    ['writable_schema', 'copy its rows into a new table', REBUILT, 'Ann,ann,Bob'],
    [
      'ignore_check_constraints',
      'without that check',
      `${REBUILT} update person set name = '' where id = 2`,
      'Ann,,Bob',
    ],
    ['case_sensitive_like', '"glob"', "delete from person where name glob 'a*'", 'Ann,Bob'],
    [
      'recursive_triggers',
      '"with recursive"',
      `with recursive team (id) as (select 2 union select person.id from person, team where boss = team.id)
      delete from person where id in team`,
      'Ann',
    ],
    [
      'main.foreign_keys',
      '"pragma foreign_keys = off"',
      `pragma foreign_keys = off; ${REBUILT}`,
      'Ann,ann,Bob',
    ],
    ['trusted_schema', 'Remove it', '', 'Ann,ann,Bob'],
  ])('is named with advice that works: %s', (pragma, advice, followed, names) => {
    const sql = `select 1;\nPRAGMA ${pragma} = 1`
    const text = new RegExp(
      `a migration cannot run "pragma ${pragma.replace('main.', '')}".*${advice}`,
    )
    expect(() => migrated(sql)).toThrow(text)
    expect(() => migrated(sql)).toThrow('(line 2)')
    expect(() => migrated((db) => db.exec(sql))).toThrow(text)
    const { run } = migrated(followed)
    expect(String(run('select * from names'))).toBe(names)
    expect(run('select * from note')).toEqual([[1]])
  })

  it('keeps its old text within a function, which may store it', () => {
    const { run } = migrated((db) => {
      try {
        db.exec('pragma legacy_alter_table = on')
      } catch (error) {
        db.run('update person set name = ?', String(error))
      }
    })
    expect(String(run('select * from names'))).toContain(
      'a command is part of a transaction and cannot run "pragma"',
    )
  })
})
