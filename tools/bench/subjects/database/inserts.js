// JavaScript, because a worker thread loads this module without a compiler.

export const migrations = ['create table item (id integer primary key, body not null)']

const FILL = `with n(i) as (select 1 union all select i + 1 from n limit ?)
  insert into item (body) select zeroblob(990) from n`

/** Inserts a text, or this many rows of 1 kB. */
export const apply = (db, command) =>
  db.run(typeof command === 'string' ? 'insert into item (body) values (?)' : FILL, command).changes

export const query = (db) => db.get('select max(id) as rows from item').rows
