// With libsql, a command cannot read one server's zone, clock or random numbers in any spelling.
import type { SqlValue } from 'rxraft/machine/sqlite'
import { expect, it } from 'vitest'
import { inMemory } from './support.ts'

const SCHEMA = `
  create table setting (zone, at, shift); insert into setting values ('LocalTime', 'now', '+1 day');
  create table event (id integer primary key autoincrement, at); insert into event (at) values ('2020-01-01');
  create table daily (at); create unique index by_day on daily (date(at))`

const WITH_TRIGGER = `
  create virtual table log using fts5 (day);
  create trigger note after insert on event begin insert into log values (date(new.at)); end;`

/** Runs the last line of `sql` as a command of its own. */
function resultAt(level: number, sql: string, values: SqlValue[]) {
  const { apply, run } = inMemory('libsql', [], level)
  const lines = sql.split('\n')
  expect(apply((db) => db.exec(`${SCHEMA};${lines.slice(0, -1).join('')}`))).toEqual([undefined])
  const [result] = apply((db) => [0, 1].map(() => db.all(lines.at(-1)!, ...values)))
  const tables = ['event', 'daily', 'log', 'sqlite_sequence', 'sqlite_schema']
  return { result, rows: tables.map((table) => run(`select * from ${table}`)) }
}

it.each<[string, ...SqlValue[]]>([
  ['select random(*)'],
  ['select "random"(all)'],
  ['select random(distinct order by 1, 2)'],
  ['select randomblob(4) as materialized'],
  ['select "current_date"(*) as materialized'],
  ['select count(*) over (order by random(*))'],
  ['select datetime(*)'],
  ['select unixepoch(distinct)'],
  ["select date('n' || 'ow')"],
  ["select date(x'6e6f770041')"],
  ['select date(char(110, 111, 119))'],
  ['select date(? || ?)', 'no', 'w'],
  ['select date(?)', Buffer.from('now\0')],
  ["select timediff(0, 'subsec')"],
  ["select datetime(0, 'unixepoch', zone) from setting"],
  ["select strftime('%s', date(all (select at from setting)))"],
  ['select date(max(at)) from setting'],
  ['update event set at = ? returning date(at)', 'now'],
  ['create table if not exists t as select date(at) from setting'],
  ["create table if not exists t (at default (date('n' || 'ow')))"],
  ['create table if not exists t (id default (random(*)))'],
  [
    'create view v as select date(at) from setting; create view w as select * from v\nselect * from w',
  ],
  [`${WITH_TRIGGER}\ninsert into event (at) values (?)`, 'now'],
  [
    `create table child (id references event on delete cascade); insert into child values (1);
    create trigger gone after delete on child begin insert into daily select date(at) from setting; end
    delete from event`,
  ],
  [`${WITH_TRIGGER}\ninsert into event (at) values (? || ?)`, 'no', 'w'],
])('%s is refused, and replays below level 5', (sql, ...values) => {
  expect(String(resultAt(5, sql, values).result)).toMatch(/(servers|one server): put /)
  expect(resultAt(4, sql, values).result).toBeInstanceOf(Array)
})

it.each<[string, ...SqlValue[]]>([
  ['select date(e.at, shift), count(*) from event e, setting group by 1'],
  ["select ?, date(at, '+' || ? || ' days'), ? from event", 'now', 2, 'utc'],
  ["select iif(at = 'now', 0, date(at)) from setting"],
  ["select date(at), cast(x'ff' as text) from event"],
  ['with date (at) as materialized (select 1) select * from date'],
  ['insert into event (at) select date(at, ?) from event returning id', '+1 day'],
  ['insert into event select id, date(at) from event'],
  ['insert into daily values (?) on conflict (date(at)) do nothing', '2020-01-01'],
  ['create table if not exists t as select date(at) from event'],
  ['create view v as select date(at) from event\nselect * from v'],
  [`${WITH_TRIGGER}\ninsert into event (at) values (?) returning id`, '2021-01-01'],
  [`${WITH_TRIGGER}\ninsert into event (at) select at from event`],
])('%s has the same effect at both levels', (sql, ...values) => {
  expect(resultAt(5, sql, values)).toEqual(resultAt(4, sql, values))
})
